import assert from "node:assert/strict";
import test from "node:test";
import { parameterOf, partsOf } from "./address";
import type { Board, RunStatus, ScoreSummary } from "./records";
import { boardTitle, quotaText, runsOfScore, runTitle, scoreLink } from "./tenants";

const run = (number: number, name: string, tenant: string) => ({ run: number, name, claim: { tenant } }) as RunStatus;
const score = (name: string, tenant: string) => ({ name, tenant }) as ScoreSummary;
const board = (...tenants: string[]) => ({ task: { id: "s/a" }, device: "H100", toolkit: "", kernels: tenants.map((tenant) => ({ tenant })) }) as Board;
const titles = (...boards: Board[]) => boards.map((one) => boardTitle(one, boards));

test("a quota lists only its limits", () => {
  const none = { max_priority: null, weight: 1, minimum: 0, cap: 1e12, evaluations: 1e12 };
  assert.equal(quotaText(undefined), "no quota limit");
  assert.equal(quotaText(none), "no quota limit");
  assert.equal(quotaText({ ...none, evaluations: 0 }), "0 evaluations left");
  assert.equal(quotaText({ ...none, max_priority: "low" }), "at most low priority");
  assert.equal(quotaText({ ...none, cap: 1, evaluations: 1200 }), "1,200 evaluations left, at most 1 concurrent job");
});

test("a run's title names any tenant but the default one", () => {
  assert.deepEqual(["", "default", "vision"].map((tenant) => runTitle(run(1, "a", tenant))), ["Run 1: a", "Run 1: a", "Run 1: a, tenant vision"]);
});

test("a score's link keeps its name and its tenant", () => {
  for (const tenant of ["", "vision"]) {
    const link = scoreLink(score("a/b?tenant=c", tenant));
    assert.deepEqual([partsOf(link), parameterOf(link, "tenant")], [["scores", "a/b?tenant=c"], tenant]);
  }
  assert.equal(parameterOf("#/scores/a", "tenant"), null);
});

test("a score has only its own tenant's runs", () => {
  const runs = [run(1, "score:a", "vision"), run(2, "score:a", "speech"), run(3, "score:a", ""), run(4, "score:b", "vision")];
  const numbers = (tenant: string | null) => runsOfScore("a", tenant, [score("a", "vision"), score("a", "")], runs).map((one) => one.run);
  assert.deepEqual(numbers("vision"), [1]);
  assert.deepEqual(numbers(""), [2, 3]);
  assert.deepEqual(numbers(null), [1, 2, 3]);
});

test("another tenant's task of the same name is not an earlier definition", () => {
  assert.deepEqual(titles(board("vision", "speech")), ["H100"]);
  assert.deepEqual(titles(board("default"), board("default")), ["H100", "H100 (an earlier definition)"]);
  assert.deepEqual(titles(board("vision"), board("speech"), board("vision")), [
    "H100 (tenant vision)",
    "H100 (tenant speech)",
    "H100 (tenant vision; an earlier definition)",
  ]);
});
