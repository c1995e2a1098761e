import assert from "node:assert/strict";
import test from "node:test";
import { bestTimeCurve } from "./improvements";

const step = (evaluations: number, time: number) => ({ evaluations, confirmed_us: time, confirmed_speedup: 1, speedup: 1, unconfirmed: "" });
const outcomes = [{ outcome: "correct", count: 40 }, { outcome: "rejected", count: 10 }];

test("only a kernel whose confirmation is faster makes a step", () => {
  const improvements = [step(2, 9), step(3, 8), step(10, 8.5), step(20, 0), step(30, 4)];
  assert.deepEqual(bestTimeCurve({ improvements, outcomes }), { x: [2, 3, 29, 30, 50], values: [9, 8, 8, 4, 4] });
});

test("a row without improvements has no curve", () => {
  assert.deepEqual(bestTimeCurve({ outcomes }), { x: [], values: [] });
});
