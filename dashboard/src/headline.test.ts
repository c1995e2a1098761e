import assert from "node:assert/strict";
import test from "node:test";
import { headlineOf } from "./headline";
import type { BestRow } from "./records";

const run = { best_speedup: 1.82, best_task: "lucky", best_is_confirmed: false };
const row = (task: string, outcome?: object) => ({ task, confirmation: outcome ? { outcome } : null }) as BestRow;
const correct = (speedup: number, comparison = "faster") => ({ correct: { speedup, measurements: [{ baseline: "eager", comparison }] } });

test("the highest confirmation replaces the best screening", () => {
  const rows = [row("wrong", { wrong_output: {} }), row("steady", correct(1.5)), row("lucky", correct(1.45))];
  assert.deepEqual(headlineOf(run, rows), { speedup: 1.5, task: "steady", status: "confirmed" });
});

test("a tie is labelled", () => {
  assert.equal(headlineOf(run, [row("lucky", correct(1.45, "tie"))]).status, "confirmed, tie with eager");
});

test("a figure without a verdict is labelled as screened", () => {
  const rows = [row("lucky"), row("lost", { infrastructure: {} })];
  assert.deepEqual(headlineOf(run, rows), { speedup: 1.82, task: "lucky", status: "screened" });
  assert.equal(headlineOf({ ...run, best_speedup: 0 }, []).status, "");
  assert.equal(headlineOf({ ...run, best_is_confirmed: true }, []).status, "confirmed");
});

test("a failed confirmation withdraws the screened figure", () => {
  assert.deepEqual(headlineOf(run, [row("lucky", { wrong_output: {} })]), { speedup: 0, task: "lucky", status: "failed confirmation" });
});
