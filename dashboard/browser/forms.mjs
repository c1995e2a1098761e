// Tests the pages Submit and Judge before the cluster of shared_cluster.py, whose one worker has the host device.
//
//   node forms.mjs ADDRESS FOLDER WORKER-PID [STEP...]
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { click, column, runSteps, until } from "./chromium.mjs";

const [address, folder, workerPid, ...names] = process.argv.slice(2);
const kPatienceMs = 900_000; // A real worker traces and compiles, which takes long on a busy machine.

const kTask = `id: twice
inputs: {x: {dtype: float32, shape: [n], init: normal}}
outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
reference: |
  def reference(x: Tensor) -> Tensor:
      return x * 2
cases: {train: [{n: 65536}], edge: [{n: 1001}]}
`;
const kKernel = `/* warpsmith
launches:
  - {kernel: twice, grid: "ceil_div(n, 256)", block: 256, args: "x, y, n"}
*/
__global__ void twice(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = 2 * x[i];
}
`;
const kProblem = `import torch

class Model(torch.nn.Module):
    def forward(self, x):
        return x * 2

n = 4096

def get_inputs():
    return [torch.randn(n)]

def get_init_inputs():
    return []
`;

async function asOperator(path, body) {
  const headers = { Authorization: `Bearer ${"operator".repeat(8)}`, "Content-Type": "application/json" };
  return (await fetch(`${address}/v1/${path}`, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) })).json();
}

const file = (name, text) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) });

async function signIn(page, path, pattern) {
  page.setDefaultTimeout(kPatienceMs);
  await page.goto(`${address}/#/${path}`);
  await page.getByLabel("Access token").fill("speech".repeat(8));
  await page.keyboard.press("Enter");
  await until(page, pattern);
}

// The gateway gets the next request to `path`, and the page loses its response.
const loseResponse = (page, path) => page.route(`**/v1/${path}`, async (route) => route.fetch().then(() => route.abort()), { times: 1 });

async function keepsADraft(page, photograph) {
  await signIn(page, "submit", /Run file/);
  const suite = page.getByLabel("Suite, as suite.yaml");
  const example = await suite.inputValue();
  const edited = example.replace("dtype: float32", "dtype: float33");
  await suite.fill(edited);
  await page.getByRole("link", { name: "Runs" }).click();
  await until(page, /All runs/);
  await page.goBack();
  assert.equal(await suite.inputValue(), edited);
  await page.reload();
  assert.equal(await suite.inputValue(), edited);

  // A user has enlarged the field, so that its error starts below the window's edge.
  await suite.evaluate((field) => void (field.style.height = "620px"));
  await page.getByRole("button", { name: "Submit" }).evaluate((button) => button.click());
  await page.waitForFunction(() => [...document.querySelectorAll("[role=alert]")].some((error) => /^Line 4/.test(error.innerText) && error.getBoundingClientRect().bottom <= innerHeight));
  await page.reload();
  await click(page, "Submit");
  await until(page, /Line 4/);
  await photograph("submit-error");

  await suite.fill("");
  await click(page, "Submit");
  await until(page, /Line 2 the suite suite.yaml is empty: write or paste a suite/);

  await page.getByLabel("Load a run file").setInputFiles(file("mine.cu", kKernel));
  await until(page, /mine.cu is not sent/);
  await photograph("submit-unused-file");
  await page.getByRole("link", { name: "Judge this kernel" }).click();
  assert.equal(await page.getByLabel("Kernel", { exact: true }).inputValue(), kKernel);

  await click(page, "Sign out");
  await signIn(page, "submit", /Run file/);
  assert.equal(await suite.inputValue(), example);
}

// The worker is suspended in the middle of the search's only job, so that the job is certain to outlast the pause.
async function pausesTheSearch(page, photograph, run) {
  while ((await asOperator(`runs/${run}`)).finished_evaluations === 0) await sleep(50);
  process.kill(Number(workerPid), "SIGSTOP");
  try {
    await click(page, "Pause");
    await page.getByRole("dialog").getByRole("button", { name: "Pause" }).click();
    await until(page, /It is paused. 1 running job is finishing[^]*State\s+pausing/);
  } finally {
    process.kill(Number(workerPid), "SIGCONT");
  }
  await page.getByRole("button", { name: "Resume" }).waitFor();
  await asOperator("runs/pause", { run });
  await until(page, /It is paused. Only an operator can resume it.\s+State\s+paused/);
  // The worker either returns the job or finishes it. In the second case, only the confirmation is left.
  assert.doesNotMatch(await page.innerText("main"), /confirming its best kernels|paused: it is/);
  assert.equal(await page.getByRole("button", { name: "Resume" }).count(), 0);
  await photograph("paused");
  await asOperator("runs/pause", { run, paused: false });
}

async function runsTheExampleOnce(page, photograph) {
  const known = (await asOperator("runs")).length;
  await signIn(page, "submit", /Run file/);
  await loseResponse(page, "runs");
  await click(page, "Submit");
  await until(page, /unreachable[^]*The run may have started/);
  await page.reload();
  await click(page, "Submit");
  await until(page, /first, tenant speech/);
  const runs = await asOperator("runs");
  assert.equal(runs.length, known + 1);

  await pausesTheSearch(page, photograph, runs.at(-1).run);
  await until(page, /State\s+complete[^]*Best confirmed speed-up\s+[\d.]+× example\/scaled_tanh/);
  await photograph("example");
  await page.goBack();
  await until(page, /This draft was submitted as run \d+/);

  await page.getByRole("link", { name: "Jobs" }).click();
  await until(page, /Finished evaluation jobs, newest first\s+(Job|No evaluation)/);
  assert.doesNotMatch(await page.innerText("main"), /example\/scaled_tanh/);
  await page.getByLabel("Show task checks").check();
  await until(page, /example\/scaled_tanh\s+speech\s+finished\s+query: baseline\s+answered/);
  await photograph("jobs-with-checks");
}

async function judgesAPastedTask(page, photograph) {
  await signIn(page, "judge", /Paste or load a kernel/);
  await page.getByLabel("My own task").check();
  const [task, kernel] = [page.getByLabel("Task or suite"), page.getByLabel("Kernel", { exact: true })];
  await task.fill(kTask.replace("float32", "float33"));
  await page.getByLabel("Load a kernel").setInputFiles(file("mine.cu", kKernel.replace("2 * x[i];", "2 * x[i] <img src=x>;")));
  await click(page, "Judge");
  await until(page, /Line 2 .*float33/);

  await task.fill(kTask);
  const jobs = async () => (await asOperator("cluster")).jobs_submitted;
  const known = await jobs();
  await loseResponse(page, "evaluations");
  await click(page, "Judge");
  await until(page, /Press Judge again/);
  await click(page, "Judge");
  await until(page, /Attempt 1: compile error[^]*<img src=x>/);
  assert.equal(await jobs(), known + 1);
  assert.equal(await page.locator("main img").count(), 0);
  await photograph("judge-compile-error");

  await kernel.fill(kKernel.replace("2 * x", "3 * x"));
  await until(page, /has changed since this attempt/);
  await kernel.press("Control+Enter");
  await until(page, /Attempt 2: wrong output[^]*Expected\s+Actual/);
  await photograph("judge-wrong-output");

  await kernel.fill(kKernel);
  await page.getByLabel("Depth").selectOption("screen");
  await click(page, "Judge");
  await until(page, /Attempt 3: correct, [\d.]+×[^]*Candidate µs/);
  const [source, verdict] = [await kernel.boundingBox(), await page.getByRole("region", { name: "Verdict" }).boundingBox()];
  assert.ok(verdict.x >= source.x + source.width && verdict.y < source.y + source.height, "the verdict is not beside the source");
  await photograph("judge-correct");

  await page.reload();
  await until(page, /Attempt 3: correct/);
  assert.deepEqual((await column(page, "Attempts in this tab", "Verdict")).map((text) => text.split(/[,(]/)[0]), ["correct", "wrong output", "compile error"]);
  await page.getByRole("link", { name: "2", exact: true }).click();
  await until(page, /Attempt 2: wrong output/);
  await click(page, "Restore this attempt");
  assert.match(await kernel.inputValue(), /3 \* x/);
}

async function judgesATaskOfTheCluster(page, photograph) {
  await signIn(page, "judge", /Reference, cases and signature/);
  await page.getByRole("combobox", { name: "Task" }).selectOption("starter/swiglu");
  await page.getByText("signature of starter/swiglu").waitFor();
  await click(page, "Use the starter kernel");
  await page.getByLabel("Device").selectOption("cuda");
  await click(page, "Judge");
  await until(page, /Attempt 1: waiting[^]*cuda/);
  await click(page, "Cancel the evaluation");
  await page.getByRole("dialog").getByRole("button", { name: "Cancel the evaluation" }).click();
  await until(page, /Attempt 1: no result/);

  await page.getByLabel("Device").selectOption("host");
  await click(page, "Judge");
  await until(page, /Attempt 2: correct, [\d.]+×\s+starter\/swiglu · depth measure/);
  await photograph("judge-starter");
  await page.setViewportSize({ width: 390, height: 844 });
  await photograph("judge-phone");
}

async function judgesAKernelBenchProblem(page, photograph) {
  await signIn(page, "judge", /Paste or load a kernel/);
  await page.getByLabel("A KernelBench problem").check();
  await page.getByLabel("Load a problem").setInputFiles(file("1_Twice.py", kProblem));
  await click(page, "Show its cases and signature");
  await until(page, /signature of kernelbench\/problem-[^]*A launcher defines/);
  await page.getByLabel("Kernel", { exact: true }).fill(kKernel.replace("x, y, n", "x, out, n"));
  await page.getByLabel("Depth").selectOption("verify");
  await click(page, "Judge");
  await until(page, /Attempt 1: correct, not timed\s+kernelbench\/problem-/);
  await photograph("judge-problem");
}

await runSteps({ keepsADraft, runsTheExampleOnce, judgesAPastedTask, judgesATaskOfTheCluster, judgesAKernelBenchProblem }, names, folder);
