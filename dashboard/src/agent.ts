// Reads the steps of a coding agent's episode (common/model/episodes/agent_steps.h) as a transcript.
import { isCall } from "./episode";
import type { Generation, ToolCall } from "./records";

export type Entry =
  | { kind: "prompt"; of: Generation }
  | { kind: "output" | "reply" | "command" | "ending"; text: string }
  | { kind: "evaluation"; number: number; call: ToolCall; candidate: string };

const isAction = (one: Generation) => one.message === '{"role":"agent"}';

// A model without an agent may call an unknown tool of this name, and that call fails.
export const isOfAgent = (written: (Generation | ToolCall)[]) =>
  written.some((one) => (isCall(one) ? one.name === "shell" && !one.failed : isAction(one)));

export function transcriptOf(written: (Generation | ToolCall)[]): Entry[] {
  const entries: Entry[] = [];
  let evaluations = 0;
  let previous: Generation | undefined;
  for (const one of written) {
    if (isCall(one)) {
      const given = JSON.parse(one.arguments) as { commands?: string[]; candidate?: string };
      for (const text of given.commands ?? []) entries.push({ kind: "command", text });
      if (given.candidate !== undefined)
        entries.push({ kind: "evaluation", number: ++evaluations, call: one, candidate: given.candidate });
    } else if (isAction(one)) {
      if (one.text) entries.push({ kind: "ending", text: one.text });
    } else {
      // The next prompt has the output of the previous reply's commands.
      const isNew = !previous || previous.system !== one.system;
      entries.push(isNew ? { kind: "prompt", of: one } : { kind: "output", text: one.user ?? "" });
      if (one.text) entries.push({ kind: "reply", text: one.text });
      previous = one;
    }
  }
  return entries;
}
