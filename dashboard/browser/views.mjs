// Tests that figures are true and that views return, before the busy cluster of check.py. Its run 1 has ended, and its run 2 trains.
//
//   node views.mjs ADDRESS FOLDER [STEP...]
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { click, column, freezeCluster, runSteps, until } from "./chromium.mjs";

const [address, folder, ...names] = process.argv.slice(2);

const get = async (path) => (await fetch(`${address}/v1/${path}`)).json();
const post = (path, body) => fetch(`${address}/v1/${path}`, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });
const chart = (page, title) => page.locator("figure").filter({ has: page.getByText(title, { exact: true }) });

async function visit(page, path, pattern) {
  await page.goto(`${address}/#/${path}`);
  await until(page, pattern);
}

async function showsAStepsOwnFigures(page, photograph) {
  const history = await get("runs/2/history?count=1");
  const steps = [0.9, 0.9, 0.356, 0.9, 0.125].map((reward, index) => ({ ...history.steps[0], step: index + 1, mean_reward: reward, pass_rate: index === 2 ? 0.75 : 1 }));
  await page.route("**/runs/2/history?count=1", (route) => route.fulfill({ json: { ...history, steps, validations: [] } }));
  await visit(page, "runs/2", /Smoothing\s+0.60[^]*step 5\s+run 2: 0.125\s/);
  await chart(page, "Reward").locator(".u-over").hover();
  await until(page, /step 3\s+run 2: 0.356\s[^]*step 3\s+run 2: 75.0 %/);
  await photograph("step-figures");
}

// Run 1 seems to have confirmed only its slowest task, and a failed run has a long note.
async function listsComparableRuns(page, photograph) {
  const [cluster, best] = [await get("cluster"), await get("runs/1/champions")];
  const kernels = best.rows.filter((row) => row.candidate).sort((a, b) => a.confirmation.outcome.correct.speedup - b.confirmation.outcome.correct.speedup);
  const screened = `${Math.max(...kernels.map((row) => row.evaluation.outcome.correct.speedup)).toFixed(2)}×`;
  const confirmed = `${kernels.at(-1).confirmation.outcome.correct.speedup.toFixed(2)}×`;
  const [ended] = cluster.runs;
  const problem = "the learner failed <b>twice</b>, and the last error was that the model's folder has no tokenizer; ".repeat(3);
  const counts = { finished_evaluations: 10, judged_evaluations: 8, infrastructure_evaluations: 2, correct_evaluations: 4 };
  cluster.runs = [ended, { ...ended, run: 3, state: "finishing", best_is_confirmed: false }, { ...ended, ...counts, run: 4, state: "failed", best_is_confirmed: false, best_screened_speedup: 0, best_screened_task: "", problem }];
  await freezeCluster(page, cluster);
  await page.route("**/runs/3/champions", (route) => route.fulfill({ json: { rows: kernels.map((row, index) => (index ? { ...row, confirmation: null } : row)) } }));
  await visit(page, "runs", new RegExp(`1 of ${kernels.length} tasks evaluated again[^]*complete[^…]*Speed-ups are over`));
  const figures = async (head) => (await column(page, "All runs", head)).map((text) => text.split("\n")[0]);
  assert.deepEqual(await figures("Best screened"), ["–", screened, screened]);
  assert.deepEqual(await figures("Best confirmed"), ["–", "–", confirmed]);
  assert.equal((await figures("Correct"))[0], "50 %");
  assert.ok((await page.getByText("the learner failed <b>twice</b>").boundingBox()).width > 800);
  assert.equal(await page.getByRole("group", { name: "All runs" }).evaluate((table) => table.scrollWidth - table.clientWidth), 0, "the table is clipped");
  await photograph("comparable-runs");
}

// The other operator's cordon also moves the device's row to the top.
async function keepsTheConfirmedAction(page) {
  await visit(page, "workers", /Last heartbeat/);
  const button = page.getByRole("button", { name: /^Cordon device 0/ }).last();
  const target = { worker: (await button.getAttribute("aria-label")).replace("Cordon device 0 of ", ""), device: 0 };
  const sent = [];
  page.on("request", (request) => request.method() === "POST" && sent.push(request.postDataJSON().lift));
  await button.click();
  await post("workers/cordon", { ...target, why: "by another operator" });
  await until(page, /cordoned since .*by another operator/);
  assert.equal(await page.locator("dialog:modal .main").innerText(), "Cordon");
  await page.locator("dialog .main").evaluate((confirm) => [confirm.click(), confirm.click()]);
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.deepEqual(sent, [false]);
  assert.ok((await post("workers/cordon", { ...target, lift: true })).ok);
}

// Opens a link of the table and goes back.
async function returnsTo(page, caption, head) {
  const link = page.getByRole("group", { name: caption }).locator("td:first-child a").last();
  await link.scrollIntoViewIfNeeded();
  const view = async () => [page.url(), await column(page, caption, head)];
  const [before, top] = [await view(), await page.evaluate(() => scrollY)];
  assert.ok(top > 0);
  await link.click();
  await until(page, /Turn 1:/);
  await page.goBack();
  await page.waitForFunction((wanted) => Math.abs(scrollY - wanted) < 2, top);
  await page.getByRole("group", { name: caption }).waitFor();
  assert.deepEqual(await view(), before);
}

async function restoresViews(page, photograph) {
  await visit(page, "runs/1", /1 to 50 of 200 evaluations/);
  await page.getByRole("combobox", { name: "Outcome" }).selectOption("correct");
  await click(page, "Older");
  await until(page, /51 to \d+ of \d+ evaluations/);
  await returnsTo(page, "Evaluations, newest first", "Number");
  await page.reload();
  await until(page, /51 to \d+ of \d+ evaluations/);
  assert.deepEqual(new Set(await column(page, "Evaluations, newest first", "Outcome")), new Set(["correct"]));
  await photograph("run-tables");

  await visit(page, "runs/1/samples", /Group\/episode/);
  const [newest] = await column(page, "Samples, newest first", "Group/episode");
  await click(page, "Older");
  await page.waitForFunction((first) => (document.querySelector("td a")?.textContent ?? first) !== first, newest);
  await returnsTo(page, "Samples, newest first", "Group/episode");
}

async function findsTheWorstSample(page, photograph) {
  const { samples, more } = await get("runs/1/samples");
  assert.ok(!more && samples.length > 32);
  const rewards = samples.flatMap(({ turns }) => turns.map(({ reward }) => reward.toFixed(3))).sort((a, b) => a - b);
  await visit(page, "runs/1/samples", /Group\/episode/);
  await click(page, "Reward");
  await until(page, /Samples, sorted\s+Group/);
  assert.deepEqual(await column(page, "Samples, sorted", "Reward"), rewards.slice(0, 100));
  await page.getByRole("combobox", { name: "Task" }).focus();
  await page.locator(`datalist option[value="${samples[0].task}"]`).waitFor({ state: "attached" });
  await photograph("sorted-samples");
  await click(page, "Reward");
  await page.locator("th[aria-sort=descending]").waitFor();
  assert.equal((await column(page, "Samples, sorted", "Reward"))[0], rewards.at(-1));

  await visit(page, "runs/1/samples?outcome=fine", /there is no outcome/);
  assert.doesNotMatch(await page.innerText("main"), /No finished episode matches|Loading/);
  await visit(page, "runs/1/samples?task=absent", /No finished episode matches/);
}

// Run 1 gets the step reports of a frozen run, which makes no forward pass.
async function overlaysAFrozenRun(page, photograph) {
  const history = await get("runs/2/history?count=1");
  const steps = history.steps.slice(0, 3).map((step) => ({ ...step, turns: 0, loss: 0, entropy: 0, approx_kl: 0, clip_fraction: 0 }));
  await page.route("**/runs/1/history?count=1", (route) => route.fulfill({ json: { ...history, steps, validations: [] } }));
  await visit(page, "runs/2?compare=1", /Reward\s+mean per turn[^]*run 1: \S+ \(step 3\)[^]*Mean reward by task[^]*run 2, all tasks: -?\d[^]*run 1, all tasks: -?\d/);
  for (const title of ["Entropy", "Loss"]) assert.match(await chart(page, title).locator(".legend").innerText(), /^step [\d,]+\s+run 2: [^:]+$/);
  await chart(page, "Mean reward by task").scrollIntoViewIfNeeded();
  await photograph("overlay");
}

async function showsAlarmsAndSetAsideItems(page, photograph) {
  const cluster = await get("cluster");
  Object.assign(cluster.runs[1], {
    cheats: 7,
    alarms: [{ kind: "rising_cheats", since_step: 2, raised_step: 4, ended_step: 0, message: "cheats rose from 0 % to 40 % since step 2" }],
    set_aside: [{ reason: "late_reply", count: 3, tasks: ["starter/swiglu"], example: "<i>no reply</i> in 600 s" }],
  });
  await freezeCluster(page, cluster);
  await visit(page, "", /Needs attention\s+Run 2 \(grammar\): cheats rose/);
  await visit(page, "runs/2", /rising cheats: cheats rose[^]*Cheats\s+7[^]*Rollouts of step[^]*turn 2[^]*Set aside[^]*late reply\s+3\s+starter\/swiglu\s+<i>no reply/);
  await photograph("alarms");
}

async function reportsAHungRequest(page, photograph) {
  await page.clock.install();
  await page.route("**/v1/scores", () => {});
  await Promise.all([page.waitForRequest("**/v1/scores"), visit(page, "scores", /Scores/)]);
  await page.clock.fastForward(6000);
  await until(page, /waiting for the gateway[^]*has not responded yet/);
  await photograph("hung-request");
  await page.clock.fastForward(120_000);
  await until(page, /The gateway does not respond/);
  await page.unroute("**/v1/scores");
  await page.clock.fastForward(60_000);
  await until(page, /live[^]*Scores, newest first/);
}

async function namesAMissingEpisode(page) {
  await visit(page, "runs/1/999999/0", /Run 1 has no stored step of an episode 0 in group 999999/);
  assert.doesNotMatch(await page.innerText("main"), /elease/);
}

async function downloaded(page, button) {
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: button }).first().click()]);
  return readFile(await download.path(), "utf8");
}

async function ordersAndDownloadsLeaderboards(page, photograph) {
  const caption = "Fastest confirmed kernel per task";
  await visit(page, "leaderboards", /starter\//);
  const tasks = await column(page, caption, "Task");
  assert.deepEqual(tasks, tasks.toSorted());
  await click(page, "Speed-up");
  await click(page, "Speed-up");
  await page.locator("th[aria-sort=descending]").waitFor();
  const speedups = (await column(page, caption, "Speed-up")).map(parseFloat);
  assert.deepEqual(speedups, speedups.toSorted((a, b) => b - a));
  await page.getByLabel("Find a task").pressSequentially("_rows");
  await page.reload();
  await until(page, /3 of 8 leaderboards/);
  await photograph("leaderboards");
  const found = await column(page, caption, "Task");
  assert.deepEqual((await downloaded(page, "Download as CSV")).trim().split("\r\n").map((line) => line.split('"')[1]), ["task", ...found]);
  await page.locator("td a").first().click();
  await page.getByText("Measurements and source").first().click();
  assert.equal(await downloaded(page, "Download the kernel"), (await get(`leaderboard?task=${found[0]}`)).boards[0].kernels[0].candidate);
}

await runSteps(
  {
    showsAStepsOwnFigures,
    listsComparableRuns,
    keepsTheConfirmedAction,
    restoresViews,
    findsTheWorstSample,
    overlaysAFrozenRun,
    showsAlarmsAndSetAsideItems,
    reportsAHungRequest,
    namesAMissingEpisode,
    ordersAndDownloadsLeaderboards,
  },
  names,
  folder,
);
