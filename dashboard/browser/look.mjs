// Looks at every page of a gateway as somebody would, and takes pictures.
//
//   node look.mjs ADDRESS STATE FOLDER [READER-TOKEN OPERATOR-TOKEN]
//
// STATE: empty, busy, broken, full, or token: what the cluster is in, and so what the pages must say; report or leaderboard: ADDRESS is a file.
import assert from "node:assert/strict";
import { freezeCluster, inspect, launch, open, until } from "./chromium.mjs";

const [address, state, folder, reader, operator] = process.argv.slice(2);
const kSaid = {
  empty: { "": /Start one with/, runs: /No runs yet/, scores: /No scores yet/, jobs: /No evaluation job has finished/, leaderboards: /No kernel is confirmed/, workers: /No worker is connected/, submit: /Run file[^]*Suite/ },
  busy: { "": /Recent runs[^]*grammar[^]*complete/, runs: /Best screened[^]*Best confirmed[^]*running[^]*×\s+starter\S+\s+–[^]*complete[^]*×\s+starter\S+\s+[\d.]+×\s+starter/, leaderboards: /starter\//, workers: /alive/, "runs/2": /pass@1[^]*fast_1.2[^]*Error bars[^]*Entropy[^]*Mean reward/,
    scores: /pass@1[^]*8 of 8/, jobs: /newest first[^]*starter\/swiglu\s+finished/ },
  broken: { "": /Needs attention[^]*Redis/, workers: /unresponsive/, "runs/5": /cuda/ },
  full: { "": /Redis\W+full[^]*worker-3\W+lost on node[^]*GPU hours/, workers: /Node\s+Version[^]*dead/ },
};

const browser = await launch();

async function visit(page, path, name) {
  await page.goto(`${address}/#/${path}`);
  await page.waitForFunction(() => document.querySelector("main") && !/Loading …/.test(document.body.innerText));
  if (kSaid[state]?.[path]) await until(page, kSaid[state][path]);
  await inspect(page, name);
  await page.screenshot({ path: `${folder}/${name}.png`, fullPage: path !== "" && !path.startsWith("runs/") });
}

// The filters narrow the list, and a trained sample leads to its conversation.
async function samples(page, name) {
  await page.goto(`${address}/#/runs/2`);
  await page.getByRole("link", { name: "Samples" }).click();
  await page.getByLabel("Fate").selectOption("trained");
  await page.getByLabel("Outcome").selectOption("correct");
  // The policy converges, so a late step may have no advantage but zero.
  await page.getByRole("spinbutton", { name: "Step" }).fill("1");
  await page.keyboard.press("Enter");
  await until(page, /Advantage[^]*trained\s+1\s+\d\s+correct(\s+\S+){3}\s+[+-]\d/);
  const task = await page.locator("tbody td").nth(1).innerText();
  await page.getByRole("combobox", { name: "Task" }).fill(task);
  await page.keyboard.press("Enter");
  await page.waitForFunction((wanted) => {
    const cells = [...document.querySelectorAll("tbody td:nth-child(2)")];
    return cells.length > 0 && cells.every((cell) => cell.textContent === wanted);
  }, task);
  await visit(page, new URL(page.url()).hash.slice(2), name);
  await page.locator("td a").first().click();
  await until(page, /Training[^]*Advantage[^]*trained[^]*Turn 1:/);
}

async function looks() {
  for (const [size, scheme] of [["laptop", "light"], ["laptop", "dark"], ["phone", "light"], ["wall", "dark"]]) {
    const page = await open(browser, size, scheme);
    const visits = Object.keys(kSaid[state]);
    await visit(page, "", `${state}-overview-${size}-${scheme}`);
    if (state === "busy") {
      await page.waitForTimeout(6_000); // so that the charts have something to show
      await visit(page, "", `${state}-overview-${size}-${scheme}`);
    }
    for (const path of visits.filter((path) => path)) await visit(page, path, `${state}-${path.replace("/", "-")}-${size}-${scheme}`);
    if (state === "busy") {
      await page.goto(`${address}/#/runs/2`);
      await page.locator("td a:not([href*='samples'])").first().click();
      await until(page, /Turn 1:/);
      await visit(page, new URL(page.url()).hash.slice(2), `busy-episode-${size}-${scheme}`);
      await samples(page, `busy-samples-${size}-${scheme}`);
      for (const [list, pattern] of [["scores", /Unusable problems[^]*fast_2[^]*starter\/swiglu\s+finished/], ["jobs", /Candidate 1: correct[^]*__global__[^]*Candidate µs/]]) {
        await page.goto(`${address}/#/${list}`);
        await until(page, kSaid.busy[list]);
        await page.locator("td a").first().click();
        await until(page, pattern);
        await visit(page, new URL(page.url()).hash.slice(2), `busy-one-of-${list}-${size}-${scheme}`);
      }
      await page.goto(`${address}/#/leaderboards`);
      await page.locator("td a").first().click();
      await until(page, /Measurements and source/);
      await visit(page, new URL(page.url()).hash.slice(2), `busy-board-${size}-${scheme}`);
    }
    assert.deepEqual(page.said, []);
    await page.context().close();
  }
}

const focused = (page) => page.evaluate(() => document.activeElement?.textContent);

// By nothing but the keyboard: past the menu, to another page, and out of a question without an answer.
async function keyboard() {
  const page = await open(browser, "laptop", "dark");
  await page.goto(address);
  await until(page, /Recent runs/);
  const press = async (...keys) => {
    for (const key of keys) await page.keyboard.press(key);
  };
  await press("Tab");
  assert.equal(await focused(page), "Skip to content");
  await press("Enter");
  assert.equal(await focused(page), "Overview");
  await press("Shift+Tab", "Shift+Tab", "Shift+Tab", "Shift+Tab"); // the menu's last entries: Workers, Judge, Submit, API
  assert.equal(await focused(page), "Workers");
  await press("Enter");
  await page.waitForFunction(() => document.activeElement?.tagName === "H1" && document.activeElement.textContent === "Workers");
  await press("Tab", "Tab"); // the table, which scrolls, and its first button
  assert.equal(await focused(page), "Cordon");
  await press("Enter");
  await page.getByRole("dialog").waitFor();
  await press("Escape");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal(await focused(page), "Cordon");
  await page.context().close();
}

// A reader sees all and changes nothing; an operator does all that the page offers.
async function tokens() {
  const page = await open(browser, "laptop", "light");
  await page.goto(address);
  await until(page, /Token required/);
  const use = async (token) => {
    await page.getByLabel("Access token").fill(token);
    await page.keyboard.press("Enter");
  };
  await use(reader);
  await until(page, /Recent runs/);
  await page.goto(`${address}/#/runs/2`);
  const press = async (name) => {
    await page.getByRole("button", { name }).first().press("Enter");
    await page.getByRole("dialog").getByRole("button", { name: name.split(" ")[0] }).press("Enter");
  };
  await until(page, /· reader[^]*Run 2/);
  assert.equal(await page.getByRole("button", { name: /Pause|Cancel run/ }).count(), 0);
  assert.equal(page.url().includes(reader), false);
  await page.getByRole("button", { name: "Sign out" }).click();
  await use(operator);
  await page.getByRole("button", { name: "Pause" }).waitFor();
  await press("Pause");
  await until(page, /It is paused/);
  await press("Resume");
  await page.getByRole("button", { name: "Pause" }).waitFor();

  await page.goto(`${address}/#/workers`);
  await press("Cordon device 0");
  await until(page, /cordoned since .*manually/);
  await press("Uncordon");
  await page.waitForFunction(() => !/cordoned since/.test(document.body.innerText));
  await press("Drain");
  await until(page, /leaving/);

  await page.goto(`${address}/#/runs/2`);
  await press("Cancel run");
  await until(page, /cancelled/);
  await submits(page);
}

// A suite's error appears at its line, and the repaired suite starts a run.
async function submits(page) {
  const suite = `suite: mine
tasks:
  - id: twice
    inputs: {x: {dtype: float33, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: "def reference(x: Tensor) -> Tensor:\\n    return x * 2"
    cases: {train: [{n: 512}]}
`;
  const run = "run: from-the-page\nsuites: [tasks/mine.yaml]\npolicy: {kind: random}\nbudget: {evaluations: 64}\n";
  const file = (name, text) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
  await page.goto(`${address}/#/submit`);
  await page.getByLabel("Load a run file").setInputFiles([file("mine.yaml", suite), file("run.yaml", run)]);
  const editor = page.getByLabel("Suite, as mine.yaml");
  await editor.waitFor();
  await page.getByRole("button", { name: "Submit" }).click();
  await page.getByRole("button", { name: "Line 4" }).click();
  assert.match(await editor.evaluate((field) => field.value.slice(field.selectionStart, field.selectionEnd)), /^ {4}inputs: .*normal}}$/);
  await inspect(page, "submit-errors");
  await page.screenshot({ path: `${folder}/submit-errors.png`, fullPage: true });
  await editor.fill(suite.replace("float33", "float32"));
  await page.getByRole("button", { name: "Submit" }).click();
  await page.getByRole("heading", { name: /from-the-page/ }).waitFor();
}

// The same pages out of one file, which asks nobody and offers nothing that would change a run.
async function report() {
  for (const [size, scheme] of [["laptop", "light"], ["phone", "dark"]]) {
    const page = await open(browser, size, scheme);
    page.on("request", (request) => /^(file|data):/.test(request.url()) || page.said.push(request.url()));
    const sees = async (pattern, name) => {
      await until(page, pattern);
      await inspect(page, name);
      await page.screenshot({ path: `${folder}/report-${name}-${size}.png` });
    };
    await page.goto(address);
    await sees(/offline report[^]*On 3 unseen tasks[^]*random search[^]*Error bars[^]*(Median|Worst|Best) gain[^]*def reference[^]*__global__/, "summary");
    await page.getByText("other diagnostics").click();
    await sees(/Fraction correct[^]*Entropy[^]*Mean reward by task[^]*Outcomes/, "curves");
    const data = await page.evaluate(() => document.getElementById("saved").textContent);
    const last = JSON.parse(data)[1].steps.at(-1);
    await until(page, new RegExp(`mean per turn[^]*step ${last.step.toLocaleString("en")}\\s+run 2: ${Number(last.mean_reward.toPrecision(4))}\\s`));
    assert.ok((await page.locator("#summary canvas").count()) >= 12);
    await page.getByRole("link", { name: "turn by turn" }).last().click();
    await sees(/Run 2[^]*pass@1[^]*Entropy[^]*Mean reward[^]*newest first/, "run");
    assert.equal(await page.getByRole("button", { name: "Cancel run" }).count(), 0);
    await page.locator("td a").first().click();
    await page.getByLabel("Compare sources with").selectOption("starter");
    await page.locator("#turn-1 .removed").first().waitFor();
    await page.locator("#turn-1 .hljs-keyword:visible").first().waitFor();
    await sees(/Turn 1:/, "episode");
    await page.goto(`${address}#/runs/2/999999/0`);
    await until(page, /not in the report/);
    await page.getByRole("link", { name: "Summary" }).click();
    await until(page, /Learning curves/);
    assert.deepEqual(page.said, []);
    await page.context().close();
  }
}

async function savedLeaderboards() {
  const page = await open(browser, "laptop", "light");
  page.on("request", (request) => /^(file|data):/.test(request.url()) || page.said.push(request.url()));
  await page.goto(address);
  await page.getByRole("link", { name: /^starter\// }).first().click();
  await page.getByText("Measurements and source").first().click();
  await until(page, /offline report[^]*run 1 \(random\)[^]*Candidate µs[^]*__global__/);
  await inspect(page, "leaderboard");
  await page.screenshot({ path: `${folder}/report-leaderboard.png` });
  assert.deepEqual(page.said, []);
  await page.context().close();
}

// What only GPUs give is put into the answers about simulated devices.
async function gpus() {
  const page = await open(browser, "laptop", "light");
  const gpu = { sm_clock_mhz: 1410, slowed_by: ["hw_thermal_slowdown"], temperature_c: 91, power_w: 612, ecc_errors: 0 };
  const get = async (path) => (await fetch(`${address}/v1/${path}`)).json();
  const cluster = await get("cluster");
  cluster.workers[0].lanes[0].gpu = gpu;
  cluster.workers[0].place = "gpu-node-17.cluster.example:/var/lib/warpsmith/worker";
  Object.assign(cluster.workers[0].devices[0], { name: "NVIDIA H100 80GB HBM3", toolkit: "CUDA 12.8, PyTorch 2.8.0+cu128", driver: "570.133.20" });
  await freezeCluster(page, cluster);
  await page.goto(address);
  await until(page, /thermal throttling at 91 °C/);
  await visit(page, "workers", "gpus-workers");
  await until(page, /1,410 MHz.*hw thermal slowdown.*91 °C.*612 W/);
  assert.equal(await page.getByRole("group", { name: "Devices" }).evaluate((table) => table.scrollWidth - table.clientWidth), 0, "the device table is clipped");

  const { evaluation } = (await get("runs/1/champions")).rows.find((row) => row.candidate);
  const device = { ...evaluation.device, peak_flops_per_s: 1e15, peak_bandwidth_bytes_per_s: 4e12 };
  const measured = { ...evaluation.outcome.correct.measurements[0], bytes: 4e8, candidate_us: 200, baseline_us: 800 };
  const tiles = { rows: 3, columns: 501, bands: [2 ** 31, 2 ** 31, 2 ** 31] };
  const counters = { occupancy: 0.5, memory_share: 0.8, l2_hit_share: -1, tensor_share: -1, issue_share: -1 };
  const kernels = [["reduce", 50], ["reduce", 30], ["scale", 120]].map(([kernel, us]) => ({ kernel, us, ...counters }));
  const profile = { profiled_case: measured.timed_case, kernels, steps: [], unavailable: "" };
  const steps = [
    ...[0, 2e9, 1.6e11].map((flops) => ({ correct: { speedup: 4, measurements: [{ ...measured, flops }] } })),
    { wrong_output: { report: { tiles, pattern: "last column", failed_case: measured.timed_case, first_index: [], worst_index: [] } } },
  ].map((outcome) => ({ judged: { evaluation: { ...evaluation, device, outcome, profile: outcome.correct && profile } } }));
  await page.route(/episodes/, (route) => route.fulfill({ json: { steps: route.request().url().endsWith("first=0") ? steps : [] } }));
  await page.goto(`${address}/#/runs/1/0/0`);
  await until(page, /memory-bound.*50 %[^]*compute-bound.*80 %[^]*3 of 96 tiles contain wrong elements: last column/);
  await until(page, /Time per launch[^]*1\s+reduce\s+50\s+25 %[^]*2\s+reduce\s+30\s+15 %[^]*3\s+scale\s+120\s+60 %/);
  await inspect(page, "gpus-episode");
  await page.screenshot({ path: `${folder}/gpus-episode.png`, fullPage: true });
  assert.deepEqual(page.said, []);
  await page.context().close();
}

// A language model's step reports and configuration replace the histories of runs 1 and 2.
async function training() {
  const page = await open(browser, "laptop", "light");
  const stepsOf = (run) =>
    Array.from({ length: 40 * run }, (_, i) => {
      const wave = 1 + Math.sin(i * i + run) / 5;
      const learned = (1 - Math.exp(-i / (15 * run))) * wave;
      return {
        step: i + 1, mean_reward: i + 1 < 40 * run ? learned : 3 * run, pass_rate: 0.8 * learned, mean_speedup: 1.4 * learned, loss: (wave - 1) / 9,
        entropy: 1.5 - learned, approx_kl: 2e-5 * wave, clip_fraction: wave / 50, mean_staleness: wave, seconds: 2 * wave, tokens: 30_000,
        mean_reply_tokens: 900 * wave, reference_kl: learned / 20, sampler_gap: wave / 300, gradient_norm: wave / 4,
        value_loss: run === 1 ? 1.3 - learned : 0, explained_variance: run === 1 ? 0.7 * learned : 0,
      };
    });
  const specOf = (run) => ({
    name: "tiny", suites: [{ name: "starter", tasks: [] }], policy: "trained_llm", policy_settings: { model: "tiny" }, budget_evaluations: 768,
    algorithm: { objective: "rl", learning_rate: run / 1000 }, after_run: 0, baselines: ["eager"], demonstrations: [],
  });
  const histories = Object.fromEntries([1, 2].map((run) => [run, { steps: stepsOf(run), spec: specOf(run) }]));
  for (const run of [1, 2]) await page.route(`**/runs/${run}/history?count=1`, (route) => route.fulfill({ json: histories[run] }));
  await page.goto(`${address}/#/runs/2`);
  await until(page, /KL from reference[^]*Reply length[^]*Training throughput/);
  assert.equal(await page.getByText("Value loss").count(), 0);

  await page.getByLabel("Compare with").selectOption("1");
  await page.getByLabel("Smoothing").fill("0");
  await page.waitForURL(/#\/runs\/2\?compare=1&smoothing=0$/);
  await page.reload();
  await until(page, /Reward[^]*run 2: 6\s+run 1: 3\s[^]*Value loss/);
  histories[1].steps.push({ ...histories[1].steps.at(-1), step: 41, mean_reward: 2.5 });
  await until(page, /Reward[^]*run 2: 6\s+run 1: 2.5\s/);
  await page.getByLabel("Smoothing").fill("0.8");
  await page.getByText("Configuration (differences: 1)").click();
  await until(page, /algorithm.learning_rate\s+0.002\s+0.001/);
  await inspect(page, "training");
  await page.screenshot({ path: `${folder}/training.png`, fullPage: true });

  await page.getByRole("button", { name: "Remove run 1" }).click();
  await page.waitForURL(/#\/runs\/2\?smoothing=0.8$/);
  await page.getByText("Value loss").waitFor({ state: "detached" });
  assert.deepEqual(page.said, []);
  await page.context().close();
}

// Prompts are collapsed, HTML in a source stays text, and the button copies a whole source with or without the clipboard API.
async function sources() {
  const page = await open(browser, "laptop", "dark");
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  const { evaluation } = (await (await fetch(`${address}/v1/runs/1/champions`)).json()).rows.find((row) => row.candidate);
  const texts = [1, 2].map((value) => `// </pre><img src=x> &lt;\n__global__ void fill(float* out) {\n  out[threadIdx.x] = ${value};\n}\n`);
  const steps = texts.flatMap((text, turn) => [
    {
      generation: {
        ids: [], versions: [], spent: {}, stop: "done", text, next: { candidate: { text } },
        system: turn ? "" : "Write CUDA kernels.", user: `Request ${turn + 1}`, demonstration: turn === 0,
      },
    },
    { judged: { evaluation } },
  ]);
  await page.route(/episodes/, (route) => route.fulfill({ json: { steps: route.request().url().endsWith("first=0") ? steps : [] } }));
  await page.goto(`${address}/#/runs/1/0/0`);
  await until(page, /demonstration[^]*<img src=x> &lt;[^]*Turn 2/);
  assert.equal(await page.locator("main img").count(), 0);
  assert.equal(await page.locator("#turn-1 .hljs-keyword").first().textContent(), "__global__");
  assert.equal(await page.locator("#turn-2 .removed").textContent(), "-   out[threadIdx.x] = 1;\n");
  assert.equal(await page.locator("#turn-2 .added").textContent(), "+   out[threadIdx.x] = 2;\n");
  const numbers = (turn) => page.locator(`#turn-${turn} [data-line]`).evaluateAll((lines) => lines.map((line) => line.dataset.line));
  assert.deepEqual(await numbers(1), ["1", "2", "3", "4"]);
  assert.deepEqual(await numbers(2), ["1 1", "2 2", "3  ", "  3", "4 4"]);
  assert.equal(await page.getByText("Request 2").isVisible(), false);
  await page.locator("#turn-2").getByText("Prompt").click();
  await until(page, /Turn 2[^]*Write CUDA kernels[^]*Request 2/);

  for (const [turn, text] of texts.entries()) {
    if (turn > 0) await page.evaluate(() => void (navigator.clipboard.writeText = undefined));
    await page.getByRole("button", { name: "Copy source" }).nth(turn).click();
    await page.locator(`#turn-${turn + 1}`).getByText("Copied").waitFor();
    assert.equal(await page.evaluate(() => navigator.clipboard.readText()), text);
  }
  await inspect(page, "sources");
  await page.screenshot({ path: `${folder}/sources.png`, fullPage: true });
  assert.deepEqual(page.said, []);
  await page.context().close();
}

// The overview's samples survive a reload, runs can be searched, and each outcome has its own color.
async function browsing() {
  const page = await open(browser, "laptop", "light");
  const times = () => page.evaluate(() => JSON.parse(sessionStorage.getItem("warpsmith.samples /") ?? "[]").map(({ at }) => at));
  await page.goto(address);
  await until(page, /completed \d/);
  const [first] = await times();
  await page.reload();
  await until(page, /completed \d/);
  assert.ok(first > 0);
  assert.equal((await times())[0], first);

  await page.goto(`${address}/#/runs`);
  await page.getByLabel("Find a run").fill("Complete random");
  await until(page, /1 of 2 runs/);
  await page.locator("td a").click();
  await until(page, /Run 1: random[^]*compile error or rejected/);
  const colors = await page.locator(".legend.soft i").evaluateAll((all) => all.map((one) => getComputedStyle(one).backgroundColor.match(/\d+/g).map(Number)));
  assert.equal(new Set(colors.map(String)).size, 6);
  assert.equal(colors.filter((color) => Math.max(...color) - Math.min(...color) < 40).length, 1, "only infrastructure failures are grey");
  assert.deepEqual(page.said, []);
  await page.context().close();
}

try {
  if (state === "token") await tokens();
  else if (state === "report") await report();
  else if (state === "leaderboard") await savedLeaderboards();
  else await looks();
  if (state === "busy") await keyboard();
  if (state === "busy") await gpus();
  if (state === "busy") await training();
  if (state === "busy") await sources();
  if (state === "busy") await browsing();
  console.log(`${state}: looked at`);
} finally {
  await browser.close();
}
