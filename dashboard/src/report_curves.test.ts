import assert from "node:assert/strict";
import test from "node:test";
import type { Evaluation } from "./records";
import { curveOf, meanCurve, tasksWithCurves, utilizationOf } from "./report_curves";

test("a curve has the mean of each twelfth, and skips values that were not finite", () => {
  const values: (number | null)[] = Array.from({ length: 24 }, (_, i) => i);
  values[0] = null;
  assert.deepEqual(curveOf(values).slice(0, 3), [1, 2.5, 4.5]);
  assert.equal(curveOf(values)[11], 22.5);
});

test("a short run leaves gaps and loses no value", () => {
  assert.deepEqual(curveOf([1, 2, 3]).filter((value) => value !== null), [1, 2, 3]);
  assert.ok(curveOf([]).every((value) => value === null));
  assert.deepEqual(meanCurve([[1, null], [3, 5]]).slice(0, 3), [2, 5, null]);
});

test("only a task that a run revisited has a curve, and the most evaluated comes first", () => {
  const visits = (task: string, groups: number[]) => groups.map((group) => ({ task, group, step: 0 }));
  const run = [...visits("a", [1, 2, 3, 4]), ...visits("b", [5, 6, 7, 8, 8]), ...visits("once", Array(8).fill(9)), ...visits("split", [10, 11])];
  assert.deepEqual(tasksWithCurves([run, visits("split", [1, 2])]), ["b", "a"]);
  assert.deepEqual(tasksWithCurves([[0, 1, 2, 3].map((step) => ({ task: "old", group: 0, step }))]), ["old"]);
});

test("utilization uses the slowest case and needs the device's peaks", () => {
  const measurements = [1, 10].map((candidate_us) => ({ candidate_us, bytes: 2e7, flops: 1e9 }));
  const row = (device: object) => ({ task: "t", evaluation: { outcome: { correct: { measurements } }, device } as Evaluation });
  const [found] = utilizationOf([row({ peak_bandwidth_bytes_per_s: 4e12, peak_flops_per_s: 1e15 })]);
  assert.deepEqual([found?.memory.toFixed(6), found?.compute.toFixed(6)], ["0.500000", "0.100000"]);
  assert.deepEqual(utilizationOf([row({})]), []);
});
