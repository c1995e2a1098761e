import assert from "node:assert/strict";
import test from "node:test";
import { difference, lastGenerations, turnsOf } from "./episode";
import type { Step } from "./record_parts";
import type { Generation } from "./records";

const writes = (text: string): Step => ({ generation: { next: { candidate: { text } } } }) as Step;
const asks = { generation: { next: { tool_request: {} } } } as Step;
const called = { tool_call: { name: "compile", arguments: "{}" } } as Step;
const judged = { judged: { reward: 1 } } as Step;

test("a turn ends when its candidate is judged, and what was asked before belongs to it", () => {
  const turns = turnsOf([asks, called, writes("one"), judged, writes("two")]);
  assert.deepEqual(turns.map((turn) => [turn.written.length, turn.candidate, turn.judged?.reward]), [[3, "one", 1], [1, "two", undefined]]);
  assert.deepEqual(turnsOf([]), []);
});

test("an empty prompt text repeats the previous generation's", () => {
  const prompted = (system: string, user: string) => ({ generation: { system, user, next: {} } }) as Step;
  const turns = turnsOf([prompted("rules", "task"), judged, prompted("", "feedback"), judged, prompted("", "")]);
  const prompts = turns.map(({ written }) => written[0] as Generation).map(({ system, user }) => [system, user]);
  assert.deepEqual(prompts, [["rules", "task"], ["rules", "feedback"], ["rules", "feedback"]]);
});

test("a difference shows changes with what stands around them", () => {
  const lines = Array.from({ length: 20 }, (_, i) => `line ${i}`);
  const after = [...lines.slice(0, 10), "other", ...lines.slice(11)];
  const pieces = difference(lines.join("\n") + "\n", after.join("\n") + "\n");
  assert.deepEqual(pieces.map(({ kind, lines }) => [kind, lines.length]), [["hidden", 7], ["same", 3], ["removed", 1], ["added", 1], ["same", 3], ["hidden", 6]]);
  assert.deepEqual(pieces.filter(({ kind }) => kind !== "removed").flatMap(({ lines }) => lines), after, "nothing is lost");
});

test("a turn with tool calls has several generations", () => {
  const [generation, call, judged] = [{ generation: { next: {} } }, { tool_call: { arguments: "" } }, { judged: {} }];
  assert.deepEqual(lastGenerations(turnsOf([generation, call, generation, judged, generation, judged] as Parameters<typeof turnsOf>[0])), [2, 3]);
});
