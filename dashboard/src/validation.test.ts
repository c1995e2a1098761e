import assert from "node:assert/strict";
import test from "node:test";
import type { ValidationRound } from "./records";
import { fastName, validationSeries } from "./validation";

const round = (step: number, more: Partial<ValidationRound> = {}) =>
  ({ version: { incarnation: 1, step }, evaluations: 4, mean_reward: 1, correct_rate: 0.5, fast_p: 0.25, fast_threshold: 1, speedup: 2, ...more }) as ValidationRound;

test("rounds share one step axis, and a missing measurement is a gap", () => {
  const { steps, charts } = validationSeries([[round(0, { speedup: 0 }), round(2, { evaluations: 0 }), round(4)], [round(2)], []]);
  assert.deepEqual(steps, [0, 2, 4]);
  const series = (title: string) => charts.find(({ metric }) => metric.title === title)?.series;
  assert.deepEqual(series("Validation fast_1"), [[25, null, 25], [null, 25, null], undefined]);
  assert.deepEqual(series("Validation speed-up")?.[0], [null, null, 2]);
});

test("fast_p names its threshold only if all rounds share it", () => {
  assert.equal(fastName([round(0, { fast_threshold: 1.5 })]), "fast_1.5");
  assert.equal(fastName([round(0, { fast_threshold: 1.5 }), round(1)]), "fast_p");
});
