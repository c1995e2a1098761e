import assert from "node:assert/strict";
import test from "node:test";
import { axisRange, kFractionBounds, kPercentBounds } from "./axis";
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
  for (const { title, bounds } of metrics) assert.deepEqual(bounds, kPercentBounds, title);
});
