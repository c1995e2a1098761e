import assert from "node:assert/strict";
import test from "node:test";
import type { Board } from "./records";
import { savedAnswer, savedLeaderboard, type SavedRun } from "./saved";

const runs = [{ status: { run: 2 }, evaluations: ["a", "b"], best: [], episodes: [{ id: { group: 0, episode: 1 }, steps: ["s"] }] }] as unknown as SavedRun[];

test("what was not saved is not made up", () => {
  for (const path of ["v1/cluster", "v1/runs/1/history", "v1/runs/2/groups/0/episodes/10?first=0"]) assert.equal(savedAnswer(runs, path), undefined);
});

test("the first page of a history has the step reports and the configuration", () => {
  const trained = [{ ...runs[0], steps: [{ step: 1 }], spec: null, validations: [{ number: 1 }] }] as SavedRun[];
  assert.deepEqual(savedAnswer(trained, "v1/runs/2/history?count=1"), { evaluations: ["a", "b"], steps: [{ step: 1 }], spec: null, validations: [{ number: 1 }] });
});

test("lists go on where the page is, and end", () => {
  assert.deepEqual(savedAnswer(runs, "v1/runs/2/history?first=1&count=10000"), { evaluations: ["b"] });
  assert.deepEqual(savedAnswer(runs, "v1/runs/2/groups/0/episodes/1?first=0"), { steps: ["s"] });
  assert.deepEqual(savedAnswer(runs, "v1/runs/2/groups/0/episodes/1?first=1"), { steps: [] });
});

test("saved leaderboards are returned for all tasks or for one", () => {
  const boards = [{ task: { id: "a/b" } }, { task: { id: "a/c" } }] as Board[];
  assert.deepEqual(savedLeaderboard(boards, "v1/leaderboard").boards, boards);
  assert.deepEqual(savedLeaderboard(boards, "v1/leaderboard?task=a%2Fc").boards, [boards[1]]);
});
