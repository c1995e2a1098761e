import assert from "node:assert/strict";
import test from "node:test";
import { isOfAgent, transcriptOf } from "./agent";
import type { Generation, ToolCall } from "./records";

const sampled = (user: string, text: string) => ({ system: "rules", user, text }) as Generation;
const action = (text: string) => ({ message: '{"role":"agent"}', text }) as Generation;
const call = (name: string, given: object, failed = false) => ({ name, arguments: JSON.stringify(given), failed }) as ToolCall;

test("a transcript has the commands, their evaluations and their output in order", () => {
  const written = [
    sampled("task", "I measure."),
    call("shell", { commands: ["ls", "./measure"] }),
    action(""),
    call("measure", { candidate: "kernel" }),
    sampled("correct", ""),
    call("shell", { commands: [] }),
    action("The agent exited."),
  ];
  assert.ok(isOfAgent(written));
  assert.deepEqual(
    transcriptOf(written).map((one) => ("text" in one ? `${one.kind}: ${one.text}` : one.kind)),
    ["prompt", "reply: I measure.", "command: ls", "command: ./measure", "evaluation", "output: correct", "ending: The agent exited."],
  );
});

test("a model's own tool calls are no agent's", () => {
  assert.ok(!isOfAgent([sampled("task", ""), call("measure", {}), call("shell", {}, true)]));
});
