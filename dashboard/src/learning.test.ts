import assert from "node:assert/strict";
import test from "node:test";
import { History, kOutcomes, summaryOf } from "./learning";
import type { Point } from "./record_parts";

const point = (task: string, reward: number | null, outcome = "correct"): Point => ({
  task, reward, outcome, speedup: 2, step: 0, turn: 0, group: 0, episode: 0,
});

function historyOf(...points: Point[]) {
  const history = new History();
  history.add(points);
  return history;
}

test("what a machine lost counts in no curve", () => {
  const drawn = historyOf(point("a", 1), point("a", 0, "infrastructure"), point("b", -1, "rejected")).means();
  assert.deepEqual(drawn.all, [0]);
  assert.deepEqual(drawn.tasks.get("a"), [1]);
  assert.deepEqual(historyOf(point("a", 0, "infrastructure")).means().all, [null]);
  assert.deepEqual(historyOf().means().x, []);
});

test("what has been drawn stays while more comes, and 100,000 evaluations are few points", () => {
  const all = Array.from({ length: 100_000 }, (_, i) => point(`t${i % 3}`, Math.sin(i)));
  const history = historyOf(...all.slice(0, 400));
  const before = history.means();
  history.add(all.slice(400, 500));
  assert.deepEqual(history.means().all.slice(0, 50), before.all);
  history.add(all.slice(500));
  const drawn = history.means();
  assert.ok(drawn.x.length <= 64);
  assert.equal(drawn.x.at(-1), 100_000);
  history.add(all.slice(0, 3000)); // a few of the next point
  assert.equal(history.means().x.at(-1), 50 * history.size);
  const first = all.slice(0, history.size).reduce((sum, { reward }) => sum + reward!, 0) / history.size;
  assert.ok(Math.abs(drawn.all[0]! - first) < 1e-9);
});

test("a page holds the newest that match", () => {
  const history = historyOf(point("a", 1), point("b", 1), point("a", 0, "timeout"), point("a", 1), point("a", 1));
  assert.deepEqual(history.newest("", "", 1, 2), { places: [2, 1], matching: 5 });
  assert.deepEqual(history.newest("", "", 2, 2), { places: [0], matching: 5 });
  assert.deepEqual(history.newest("a", "correct", 0, 2), { places: [4, 3], matching: 3 });
  assert.deepEqual(history.newest("a", "correct", 1, 2), { places: [0], matching: 3 });
  assert.deepEqual(history.newest("c", "", 0, 2), { places: [], matching: 0 });
  assert.deepEqual(history.newest("a", "correct", 0, 2, 4), { places: [3, 0], matching: 2 });
  assert.equal(history.at(2)?.outcome, "timeout");
  assert.equal(history.at(5), undefined);
});

test("a task's mix counts kindred outcomes together", () => {
  const row = summaryOf({ task: "a", outcomes: [{ outcome: "timeout", count: 2 }, { outcome: "device_fault", count: 3 }, { outcome: "correct", count: 1 }] });
  assert.deepEqual(row, { task: "a", evaluations: 6, judged: 6, mix: [1, 0, 5, 0, 0, 0] });
  assert.equal(summaryOf({ task: "a", outcomes: [{ outcome: "infrastructure", count: 2 }, { outcome: "correct", count: 1 }] }).judged, 1);
});

test("every outcome of today has its place in the mix", () => {
  const known = ["rejected", "compile_error", "resource_error", "launch_error", "wrong_output", "nondeterministic", "timeout", "device_fault",
    "violation", "correct", "infrastructure"];
  assert.deepEqual(kOutcomes.flatMap(({ of }) => of).sort(), known.sort());
});

test("a short run's curve can have the points of a longer one", () => {
  const history = historyOf(...Array.from({ length: 32 }, (_, i) => point("a", i)));
  assert.deepEqual(history.means(16).x, [16, 32]);
  assert.deepEqual(history.means(16).all, [7.5, 23.5]);
});
