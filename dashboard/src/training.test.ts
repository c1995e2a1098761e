import assert from "node:assert/strict";
import test from "node:test";
import type { RunThroughput, StepReport } from "./records";
import { alignSteps, currentLineage, kMetrics, seriesOf, smooth } from "./training";

const report = (step: number, more: Partial<StepReport> = {}) => ({ step, ...more }) as StepReport;

function series(title: string, ...reports: Partial<StepReport>[]) {
  const metric = kMetrics.find((one) => one.title === title)!;
  return seriesOf(metric, reports.map((more, index) => report(index + 1, more)));
}

test("a restart replaces the steps that it repeats", () => {
  const reports = [report(1), report(2), report(3), report(2, { loss: 7 })];
  assert.deepEqual(currentLineage(reports), [report(1), report(2, { loss: 7 })]);
});

test("runs of different lengths share one step axis", () => {
  const { steps, reports } = alignSteps([[report(2), report(10)], [report(1), report(2)], []]);
  assert.deepEqual(steps, [1, 2, 10]);
  assert.deepEqual(reports.map((run) => run.map((one) => one?.step ?? "gap")), [["gap", 2, 10], [1, 2, "gap"], ["gap", "gap", "gap"]]);
});

test("an optional metric needs one non-zero value", () => {
  assert.equal(series("Value loss", {}, { value_loss: 0 }), undefined);
  assert.deepEqual(series("Value loss", { value_loss: 0 }, { value_loss: 2 }), [0, 2]);
  assert.deepEqual(series("Staleness", { mean_staleness: 0 }), [0]);
});

test("a missing measurement is a gap", () => {
  assert.deepEqual(series("Speed-up", { mean_speedup: 0 }, { mean_speedup: 1.5 }), [null, 1.5]);
  assert.deepEqual(series("Correct rate", { pass_rate: null }, { pass_rate: 0.5 }), [null, 50]);
});

test("a step of an older release has no mix-adjusted figures", () => {
  const step = (groups: number, sum: number) => ({ rollouts: { standardized: { correct: { groups, sum } } } }) as Partial<StepReport>;
  assert.deepEqual(series("Mix-adjusted correctness", step(0, 0), step(4, 3)), [null, 75]);
});

test("throughput is tokens per second of the step", () => {
  assert.deepEqual(series("Training throughput", { tokens: 100, seconds: 4 }), [25]);
  assert.equal(series("Training throughput", { tokens: 100, seconds: 0 }), undefined);
});

test("a busy share is a percentage, and a run without model servers has none for them", () => {
  const throughput = { servers_busy: null, trainer_busy: 0.25 } as RunThroughput;
  assert.deepEqual(series("Trainer busy", { throughput: null }, { throughput }), [null, 25]);
  assert.equal(series("Model servers busy", { throughput }), undefined);
});

test("smoothing is unbiased at the start and keeps gaps", () => {
  assert.deepEqual(smooth([3, null, 6], 0.5), [3, null, 5]);
  assert.deepEqual(smooth([3, null, 6], 0), [3, null, 6]);
});

test("a step without a forward pass has no optimizer figures", () => {
  const frozen = { turns: 0, loss: 0, entropy: 0, approx_kl: 0, gradient_norm: 0, mean_reward: 0.5, rewarded_turns: 8 };
  for (const title of ["Loss", "Entropy", "Approximate KL", "Gradient norm"]) assert.equal(series(title, frozen), undefined);
  assert.deepEqual(series("Reward", frozen), [0.5]);
  assert.deepEqual(series("Loss", { turns: 8, loss: 0, entropy: 1 }, frozen), [0, null]);
});

test("a step without a rewarded turn has no reward", () => {
  const zeros = { mean_reward: 0, pass_rate: 0 };
  for (const title of ["Reward", "Correct rate"]) assert.deepEqual(series(title, { ...zeros, rewarded_turns: 0 }, { ...zeros, rewarded_turns: 4 }), [null, 0]);
});
