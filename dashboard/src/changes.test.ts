import assert from "node:assert/strict";
import test from "node:test";
import { changesOf, markRanges } from "./changes";

test("changed lines and their changed words are found on both sides", () => {
  const [before, after] = changesOf("a;\nint n = 1;\nb;\ngone;", "new;\na;\nint n = 16;\nb;\n");
  assert.deepEqual([...before], [[1, [[8, 9]]], [3, []]]);
  assert.deepEqual([...after], [[0, []], [2, [[8, 10]]]]);
});

test("a missing final line feed is no change", () => {
  assert.deepEqual(changesOf("a;\nb;", "a;\nb;\n").map((side) => side.size), [0, 0]);
});

test("marking splits tokens and keeps their text and colour", () => {
  const tokens = [{ text: "int", scope: "hljs-type" }, { text: " n = m;", scope: "" }];
  assert.deepEqual(markRanges(tokens, [[0, 3], [8, 9]]), [
    { text: "int", scope: "hljs-type changed" },
    { text: " n = ", scope: "" },
    { text: "m", scope: "changed" },
    { text: ";", scope: "" },
  ]);
});
