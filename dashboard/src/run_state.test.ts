import assert from "node:assert/strict";
import test from "node:test";
import type { RunStatus } from "./records";
import { budgetOf, pauseNotice, stateOf } from "./run_state";

const run = (more: object) =>
  ({ state: "running", jobs_leased: 0, version: { step: 2 }, conversations_trained: null, finished_evaluations: 30, budget_evaluations: 100, budget_steps: 0, ...more }) as RunStatus;

test("a paused run says that its jobs are finishing, and who can resume it", () => {
  const paused = { paused: true, waits: [{ reason: "paused", why: "it is paused" }] };
  assert.deepEqual([0, 2].map((jobs_leased) => stateOf(run({ ...paused, jobs_leased }))), ["paused", "pausing"]);
  assert.equal(pauseNotice(run(paused)), "It is paused.");
  assert.match(pauseNotice(run({ ...paused, jobs_leased: 2, paused_by_operator: true })), /2 running jobs are finishing.*Only an operator/);
});

test("the budget that ends the run is shown", () => {
  assert.deepEqual(budgetOf(run({ budget_steps: 10 })), { done: 30, all: 100, unit: "evaluations" });
  assert.deepEqual(budgetOf(run({ budget_steps: 4 })), { done: 2, all: 4, unit: "steps" });
  assert.deepEqual(budgetOf(run({ budget_steps: 4, budget_evaluations: 1e9, version: { step: 0 } })), { done: 0, all: 4, unit: "steps" });
  assert.deepEqual(budgetOf(run({ conversations_trained: 7 })), { done: 7, all: 100, unit: "conversations" });
});
