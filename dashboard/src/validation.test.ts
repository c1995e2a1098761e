import assert from "node:assert/strict";
import test from "node:test";
import type { ValidationEstimates, ValidationRound } from "./records";
import { fastName, validationSeries } from "./validation";

const round = (step: number, more: Partial<ValidationRound> = {}) =>
  ({ version: { incarnation: 1, step }, evaluations: 4, mean_reward: 1, correct_rate: 0.5, fast_p: 0.25, fast_threshold: 1, speedup: 2, ...more }) as ValidationRound;

const seriesOf = (runs: ValidationRound[][], title: string) => validationSeries(runs).charts.find(({ metric }) => metric.title === title)!.series;

test("rounds share one step axis, and a missing measurement is a gap", () => {
  const runs = [[round(0, { speedup: 0 }), round(2, { evaluations: 0 }), round(4)], [round(2)], []];
  assert.deepEqual(validationSeries(runs).steps, [0, 2, 4]);
  assert.deepEqual(seriesOf(runs, "fast_1 over eager").map((series) => series?.values), [[25, null, 25], [null, 25, null], undefined]);
  assert.deepEqual(seriesOf(runs, "Speed-up over eager")[0]?.values, [null, null, 2]);
});

test("a round has the coordinator's intervals, and one of release 0.4 has none", () => {
  const estimates = { correct_rate: { at: 0, value: 0.5, low: 0.25, high: 0.75 }, speedup_compile: { at: 0, value: 0.7, low: 0, high: null } } as ValidationEstimates;
  const runs = [[round(0), round(2, { estimates })]];
  assert.deepEqual(seriesOf(runs, "Correct"), [{ values: [50, 50], intervals: [null, [25, 75]] }]);
  assert.deepEqual(seriesOf(runs, "Speed-up over torch.compile"), [{ values: [null, 0.7], intervals: [null, [0, Infinity]] }]);
  assert.deepEqual(seriesOf(runs, "fast_1 over torch.compile"), [undefined]);
});

test("fast_p names its threshold only if all rounds share it", () => {
  assert.equal(fastName([round(0, { fast_threshold: 1.5 })]), "fast_1.5");
  assert.equal(fastName([round(0, { fast_threshold: 1.5 }), round(1)]), "fast_p");
});
