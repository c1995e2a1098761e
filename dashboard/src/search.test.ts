import assert from "node:assert/strict";
import test from "node:test";
import { matches } from "./search";

test("every word must match some field", () => {
  const run = [12, "Qwen-small (v2)", "complete"];
  for (const query of ["", "qwen", "complete  QWEN", "12", "(v2"]) assert.ok(matches(query, run), query);
  for (const query of ["qwen failed", "13", ".*"]) assert.ok(!matches(query, run), query);
});
