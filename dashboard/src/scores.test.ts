import assert from "node:assert/strict";
import test from "node:test";
import type { ScoreRow } from "./records";
import { scoreColumns, withOuterKs } from "./scores";

const figure = (at: number) => ({ at, value: 1 / at, low: 0, high: 1 });
const row = (...ks: number[]) => ({ compiled: null, pass_at_k: ks.map(figure), fast_p: [figure(1.2)], eager_speedup: figure(1) }) as ScoreRow;

test("a table has the figures of all rows, and no empty column", () => {
  const rows = [row(1, 10), row(1, 2)];
  const columns = scoreColumns(rows);
  assert.deepEqual(columns.map(({ name }) => name), ["pass@1", "pass@2", "pass@10", "fast_1.2", "Speed-up over eager"]);
  assert.deepEqual(rows.map((one) => columns[1]!.figureOf(one)?.value), [undefined, 0.5]);
});

test("a list of scores keeps the smallest and largest k", () => {
  assert.deepEqual(withOuterKs(row(1, 2, 4, 8)), row(1, 8));
  assert.deepEqual(withOuterKs(row(1)), row(1));
});
