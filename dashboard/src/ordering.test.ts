import assert from "node:assert/strict";
import test from "node:test";
import { nextOrder, type SortKey, sortedRows } from "./ordering";

const sorted = (keys: SortKey[], order: string) => sortedRows(keys, [{ head: "Speed-up", sortKey: (key) => key }], order);

test("rows without a value come last in both directions", () => {
  assert.deepEqual(sorted([2, null, -1, 10], "speed-up"), [-1, 2, 10, null]);
  assert.deepEqual(sorted([2, null, -1, 10], "-speed-up"), [10, 2, -1, null]);
});

test("names sort by their numbers, and an unknown order changes nothing", () => {
  assert.deepEqual(sorted(["task-10", "task-2"], "speed-up"), ["task-2", "task-10"]);
  assert.deepEqual(sorted([2, 1], "other"), [2, 1]);
});

test("three clicks on a column restore the table's own order", () => {
  assert.deepEqual(["", "reward", "-reward", "task"].map((order) => nextOrder("Reward", order)), ["reward", "-reward", "", "reward"]);
});
