import assert from "node:assert/strict";
import test from "node:test";
import { headlineOf } from "./headline";
import type { BestRow } from "./records";

const run = { best_speedup: 1.82, best_task: "lucky", best_is_confirmed: false };
const row = (task: string, outcome?: object) => ({ task, candidate: "kernel", confirmation: outcome ? { outcome } : null }) as BestRow;
const correct = (speedup: number, comparison = "faster") => ({ correct: { speedup, measurements: [{ baseline: "eager", comparison }] } });

test("the highest confirmation stands for the run", () => {
  const rows = [row("wrong", { wrong_output: {} }), row("steady", correct(1.5)), row("lucky", correct(1.45)), { ...row("unsolved"), candidate: "" }];
  assert.deepEqual(headlineOf(run, rows), { speedup: 1.5, note: "steady" });
});

test("a tie is labelled", () => {
  assert.equal(headlineOf(run, [row("lucky", correct(1.45, "tie"))]).note, "lucky, tie with eager");
});

test("the confirmations of only some tasks give no figure", () => {
  assert.deepEqual(headlineOf(run, [row("slow", correct(0.67)), row("lucky")]), { speedup: 0, note: "1 of 2 tasks evaluated again" });
});

test("a screened figure is never shown as confirmed", () => {
  assert.deepEqual(headlineOf(run, [row("lucky")]), { speedup: 0, note: "" });
  assert.deepEqual(headlineOf({ ...run, best_is_confirmed: true }, []), { speedup: 1.82, note: "lucky" });
});

test("an infrastructure failure is no verdict", () => {
  const lost = row("lost", { infrastructure: {} });
  assert.deepEqual(headlineOf(run, [lost]), { speedup: 0, note: "0 of 1 tasks evaluated again" });
  assert.deepEqual(headlineOf(run, [lost, row("steady", correct(1.5))]), { speedup: 1.5, note: "steady, 1 of 2 tasks evaluated again" });
});

test("a failed confirmation gives no figure", () => {
  assert.deepEqual(headlineOf(run, [row("lucky", { wrong_output: {} })]), { speedup: 0, note: "failed confirmation" });
});
