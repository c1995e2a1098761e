// Uses the dashboard as each user of the cluster that shared_cluster.py starts.
//
//   node shared_cluster.mjs ADDRESS tenants|submit FOLDER
import assert from "node:assert/strict";
import { click, freezeCluster, inspect, launch, open, until } from "./chromium.mjs";

const [address, part, folder] = process.argv.slice(2);
const browser = await launch();

const get = async (path) => (await fetch(`${address}/v1/${path}`, { headers: { Authorization: `Bearer ${"operator".repeat(8)}` } })).json();

async function signIn(page, word) {
  await page.getByLabel("Access token").fill(word.repeat(8));
  await page.keyboard.press("Enter");
  await page.getByRole("group", { name: "Account" }).waitFor();
}

async function openAs(word, size = "laptop") {
  const page = await open(browser, size, "light");
  await page.goto(address);
  await signIn(page, word);
  return page;
}

async function visit(page, path, pattern) {
  await page.goto(`${address}/#/${path}`);
  await until(page, pattern);
}

async function photograph(page, name) {
  await inspect(page, name);
  await page.screenshot({ path: `${folder}/shared-${name}.png`, fullPage: true });
}

// No worker has a GPU, so the check waits, and the run stays active as run 3.
async function skipsTheCheck(page) {
  await visit(page, "submit", /Run file/);
  const run = page.getByLabel("Run file", { exact: true });
  await run.fill(`${await run.inputValue()}device: cuda\n`);
  await click(page, "Submit");
  await until(page, /Checked 0 of 1 tasks. Wait reason: .*cuda/);
  await photograph(page, "check-waits");
  await click(page, "Skip the check and submit");
  await until(page, /Run 3: first, tenant vision/);
  await visit(page, "jobs?queries=1", /example\/scaled_tanh\s+vision\s+cancelled/);
}

async function offersOnlyPermittedActions(page) {
  const expected = { vision: ["Pause", "Cancel run", "Submit"], guest: ["Cancel run", "Submit"], lead: ["Pause", "Cancel run", "Submit"], reader: [], operator: ["Pause", "Cancel run", "Submit", "Cordon", "Drain"] };
  for (const [word, actions] of Object.entries(expected)) {
    await click(page, "Sign out");
    await signIn(page, word);
    await visit(page, "runs/3", /Run 3: first/);
    const found = await page.locator(".head button, nav a[href='#/submit']").allTextContents();
    await visit(page, "workers", /Last heartbeat/);
    found.push(...(await page.locator("main button").allTextContents()));
    assert.deepEqual(new Set(found), new Set(actions), word);
    await visit(page, "submit", word === "reader" ? /needs the role submitter or operator, and yours is reader/ : /Run file/);
  }
}

async function distinguishesTenants(page) {
  await visit(page, "", /otto · operator[^]*Evaluations left[^]*speech\s+0\s+0\s+no limit\s+1\s+high\s+no limit[^]*vision\s+0\s+0\s+4\s+1\s+normal\s+1,199/);
  await photograph(page, "overview");
  await visit(page, "runs", /nightly\s+complete\s+speech\s+alice[^]*nightly\s+complete\s+vision\s+alice/);
  await page.getByLabel("Find a run").fill("speech");
  await until(page, /1 of 3 runs/);

  await visit(page, "scores/baseline", /Scores with this name/);
  await photograph(page, "scores");
  for (const tenant of ["vision", "speech"]) {
    await visit(page, "scores", /Scores, newest first/);
    await page.getByRole("row", { name: tenant }).getByRole("link").click();
    await until(page, new RegExp(`Score baseline, tenant ${tenant}[^]*Unusable problems`));
  }

  await visit(page, "leaderboards/mine/activation", /\(tenant speech\)[^]*\(tenant vision\)/);
  for (const summary of await page.getByText("Reference implementation").all()) await summary.click();
  await until(page, /\(tenant speech\)[^]*torch.sigmoid[^]*\(tenant vision\)[^]*torch.tanh/);
  await photograph(page, "board");
}

// These counts replace those of run 1, which has not trained. The cluster has no safeguard that could fail.
async function showsDiscardsAndWarnings(page) {
  const cluster = await get("cluster");
  cluster.runs[0].discards = [
    { task: "mine/activation", max_reply_tokens: 4096, stale: 6, dropped: 1 },
    { task: "", max_reply_tokens: 512, stale: 0, dropped: 3 },
  ];
  cluster.warnings = [
    { safeguard: "uploads", problem: "uploads of backups to object storage fail", cause: "access denied", remedy: "check the credentials" },
    { safeguard: "backup_age", problem: "the newest backup is 3 h old", cause: "", remedy: "take one with `warpsmith backup`" },
    { safeguard: "standby", problem: "0 of 1 standby coordinators are connected", cause: "", remedy: "start the standby" },
  ];
  await freezeCluster(page, cluster);
  await page.goto(`${address}/#/runs/1`);
  await page.reload();
  await until(page, /by task[^]*mine\/activation\s+6\s+1\s+70 %\s+other tasks\s+0\s+3[^]*257 to 512\s+0\s+3\s+30 %\s+2,049 to 4,096/);
  await photograph(page, "discards");
  await visit(page, "", /Needs attention\s+Object storage: .*access denied. Check .*\s+Backup: .*warpsmith backup\s+Standby: 0 of 1/);
  await photograph(page, "warnings");
}

async function tenants() {
  const page = await openAs("vision", "phone");
  await until(page, /alice · submitter · tenant vision · 1,200 evaluations left, at most 4 concurrent jobs, at most normal priority/);
  await skipsTheCheck(page);
  await page.setViewportSize({ width: 1440, height: 900 });
  await offersOnlyPermittedActions(page);
  await distinguishesTenants(page);
  await showsDiscardsAndWarnings(page);
}

// The page rejects the references that `warpsmith run` rejects.
async function submit() {
  const page = await openAs("speech");
  page.setDefaultTimeout(900_000); // A real worker traces and compiles, which takes long on a busy machine.
  await visit(page, "submit", /Run file/);
  const suite = page.getByLabel("Suite, as suite.yaml");
  const example = await suite.inputValue();
  const runs = (await get("runs")).length;
  for (const [body, pattern] of [["torch.sort(x)[0]", /a search policy does not support it/], ["x * 0", /zeros|constant/], ["x[:1]", /shape/], ["torch.tanhh(x)", /tanhh/]]) {
    await suite.fill(example.replace("2 * torch.tanh(x)", body));
    await click(page, "Submit");
    await page.getByRole("alert").filter({ hasText: /^Line 3 task example\/scaled_tanh/ }).locator(".message").filter({ hasText: pattern }).waitFor();
  }
  await photograph(page, "bad-reference");
  assert.equal((await get("runs")).length, runs);
}

try {
  await { tenants, submit }[part]();
  console.log(`${part}: passed`);
} finally {
  await browser.close();
}
