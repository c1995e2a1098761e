// The changed lines and words of two sources that are shown side by side.
import { diffLines, diffWordsWithSpace } from "diff";
import type { Token } from "./highlight";

export type Range = [from: number, to: number];

// The map has an entry for each changed line, by index. The entry lists the columns that changed within the line.
export type Changes = Map<number, Range[]>;

const kMaxWordEdits = 200; // A hunk with more edits is a rewrite, so only its lines are marked.

function markWords(before: string, after: string, firstLines: [number, number], sides: [Changes, Changes]) {
  const parts = diffWordsWithSpace(before, after, { maxEditLength: kMaxWordEdits }) ?? [];
  sides.forEach((changes, side) => {
    let [line, column] = [firstLines[side]!, 0];
    for (const { value, added, removed } of parts.filter((part) => !(side === 0 ? part.added : part.removed)))
      value.split("\n").forEach((text, index) => {
        if (index > 0) [line, column] = [line + 1, 0];
        if ((added || removed) && text.trim()) changes.get(line)?.push([column, column + text.length]);
        column += text.length;
      });
  });
}

export function changesOf(before: string, after: string): [Changes, Changes] {
  const sides: [Changes, Changes] = [new Map(), new Map()];
  const next: [number, number] = [0, 0];
  const parts = diffLines(before.replace(/\n?$/, "\n"), after.replace(/\n?$/, "\n"));
  parts.forEach(({ value, count, added, removed }, index) => {
    const side = added ? 1 : 0;
    if (added || removed) for (let line = 0; line < count; ++line) sides[side].set(next[side] + line, []);
    const previous = parts[index - 1];
    if (added && previous?.removed) markWords(previous.value, value, [next[0] - previous.count, next[1]], sides);
    if (!added) next[0] += count;
    if (!removed) next[1] += count;
  });
  return sides;
}

// Splits a line's tokens at the ends of the ranges, and adds the class `changed` to those inside one.
export function markRanges(tokens: Token[], ranges: Range[]): Token[] {
  let end = 0;
  return tokens.flatMap(({ text, scope }) => {
    const start = end;
    end += text.length;
    const cuts = [...new Set([start, ...ranges.flat().filter((cut) => cut > start && cut < end), end])];
    return cuts.slice(0, -1).map((from, index) => ({
      text: text.slice(from - start, cuts[index + 1]! - start),
      scope: ranges.some(([low, high]) => low <= from && from < high) ? `${scope} changed`.trim() : scope,
    }));
  });
}
