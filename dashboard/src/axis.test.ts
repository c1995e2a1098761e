import assert from "node:assert/strict";
import test from "node:test";
import { axisRange, kFractionBounds, kPercentBounds, kRateAxis, kSpeedupAxis, spacedSteps, stepRange, valueRange } from "./axis";
import { kMetrics } from "./training";
import { validationSeries } from "./validation";

test("an axis shows all data and no impossible value", () => {
  for (const bounds of [kPercentBounds, kFractionBounds]) {
    const values = [0, 0.001, 0.5, 0.6, 0.99, 1].map((share) => share * bounds[1]);
    for (const low of values)
      for (const high of values.filter((value) => value >= low)) {
        const [from, to] = axisRange(low, high, bounds);
        assert.ok(0 <= from && from <= low && high <= to && to <= bounds[1] && from < to, `${low} to ${high} gives ${from} to ${to}`);
      }
  }
});

test("a series of zeros gets a unit axis", () => {
  assert.deepEqual(axisRange(0, 0), [0, 1]);
});

test("every percentage has bounds", () => {
  const metrics = [...kMetrics, ...validationSeries([]).charts.map(({ metric }) => metric)].filter(({ unit }) => unit.startsWith("%"));
  assert.ok(metrics.length >= 4);
  for (const { title, axis } of metrics) assert.deepEqual(axis?.bounds, kPercentBounds, title);
});

test("a rate has the whole axis, however little it changes", () => {
  assert.deepEqual(valueRange(95, 95.8, [[91, 98]], kRateAxis), [0, 100]);
});

test("a speed-up's axis starts at 0, and shows 1 and the intervals", () => {
  for (const [value, high] of [[0.2, 0.3], [1.9, 2.6]] as const) {
    const [from, to] = valueRange(value, value, [[0.1, high]], kSpeedupAxis);
    assert.ok(from === 0 && to > Math.max(1, high), `${from} to ${to}`);
  }
});

test("a huge or unbounded interval does not flatten the values", () => {
  for (const high of [5000, Infinity]) assert.ok(valueRange(1, 2, [[0, high]], kSpeedupAxis)[1] < 5);
});

test("the steps of a discrete chart have room for their markers and labels", () => {
  assert.deepEqual(stepRange([0]), [-1, 1]);
  assert.deepEqual(stepRange([0, 10]), [-4, 14]);
  assert.deepEqual(spacedSteps([0, 100, 200, 201]), [0, 100, 201]);
});
