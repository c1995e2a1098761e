// An episode's steps as turns: what was written, called and told until a candidate was judged.
import { diffLines } from "diff";
import type { Step } from "./record_parts";
import type { Generation, Judged, ToolCall } from "./records";

export interface Turn {
  written: (Generation | ToolCall)[]; // in their order
  candidate?: string;
  judged?: Judged;
}

export const isCall = (one: Generation | ToolCall): one is ToolCall => "arguments" in one;

// Fills in the prompt texts that a step omits because they repeat those of the previous generation.
const withPrompt = (generation: Generation, previous?: Generation): Generation => ({
  ...generation,
  system: generation.system || (previous?.system ?? ""),
  user: generation.user || (previous?.user ?? ""),
});

export function turnsOf(steps: Step[]): Turn[] {
  const turns: Turn[] = [];
  let turn: Turn | undefined;
  let generation: Generation | undefined;
  for (const step of steps) {
    if (!turn) turns.push((turn = { written: [] }));
    if (step.generation) generation = withPrompt(step.generation, generation);
    const written = step.generation ? generation : step.tool_call;
    if (written) turn.written.push(written);
    if (step.generation?.next.candidate) turn.candidate = step.generation.next.candidate.text;
    if (step.judged) {
      turn.judged = step.judged;
      turn = undefined;
    }
  }
  return turns;
}

export interface Piece {
  kind: "same" | "added" | "removed" | "hidden"; // hidden: the same, and far from every change
  lines: string[];
}

const kContext = 3; // lines around a change

export function difference(before: string, after: string): Piece[] {
  const pieces: Piece[] = [];
  const parts = diffLines(before, after);
  parts.forEach((part, place) => {
    const lines = part.value.replace(/\n$/, "").split("\n");
    if (part.added || part.removed) {
      pieces.push({ kind: part.added ? "added" : "removed", lines });
      return;
    }
    const above = place > 0 ? kContext : 0;
    const below = place + 1 < parts.length ? kContext : 0;
    if (lines.length <= above + below + 1) {
      pieces.push({ kind: "same", lines });
      return;
    }
    const end = lines.length - below;
    if (above) pieces.push({ kind: "same", lines: lines.slice(0, above) });
    pieces.push({ kind: "hidden", lines: lines.slice(above, end) });
    if (below) pieces.push({ kind: "same", lines: lines.slice(end) });
  });
  return pieces;
}

export const generationsOf = (turn: Turn) => turn.written.filter((one): one is Generation => !isCall(one));

// Returns the number of each turn's last generation, from 1. A turn with tool calls has several generations.
export function lastGenerations(turns: Turn[]): number[] {
  let last = 0;
  return turns.map((turn) => (last += generationsOf(turn).length));
}
