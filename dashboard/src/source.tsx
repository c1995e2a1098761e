// Highlighted source code with a copy button, alone, as a diff or beside an earlier version.
import { Fragment } from "preact";
import { useMemo, useState } from "preact/hooks";
import { type Changes, changesOf, markRanges } from "./changes";
import { difference } from "./episode";
import { count } from "./format";
import { highlightLines, languageOf, type Token } from "./highlight";

// Browsers offer `navigator.clipboard` only over HTTPS and on localhost. Elsewhere the text is copied from a selection.
async function copy(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    const focused = document.activeElement as HTMLElement | null;
    const field = Object.assign(document.createElement("textarea"), { value: text, className: "offscreen" });
    document.body.append(field);
    field.select();
    const copied = document.execCommand("copy");
    field.remove();
    focused?.focus();
    return copied;
  }
}

function CopyButton({ text }: { text: string }) {
  const [result, setResult] = useState("");
  return (
    <div class="copy">
      <button onClick={async () => setResult((await copy(text)) ? "Copied" : "The browser refused to copy")} onBlur={() => setResult("")}>
        Copy source
      </button>
      <span class="soft" role="status">
        {result}
      </span>
    </div>
  );
}

interface Line {
  tokens: Token[];
  number: string; // All numbers of a source are padded to one width.
}

function linesOf(text: string): Line[] {
  const lines = highlightLines(text.replace(/\n$/, ""), languageOf(text));
  return lines.map((tokens, index) => ({ tokens, number: String(index + 1).padStart(String(lines.length).length) }));
}

// The stylesheet draws the line numbers, so a selection does not include them.
function Lines({ lines, prefix = "" }: { lines: Line[]; prefix?: string }) {
  return lines.map(({ tokens, number }) => (
    <Fragment key={number}>
      <span data-line={number} />
      {prefix}
      {tokens.map(({ text, scope }) => (scope ? <span class={scope}>{text}</span> : text))}
      {"\n"}
    </Fragment>
  ));
}

export function Listing({ text }: { text: string }) {
  return (
    <pre class="source" tabIndex={0} aria-label="Source">
      <Lines lines={linesOf(text)} />
    </pre>
  );
}

const kPrefixes = { same: "  ", added: "+ ", removed: "- ", hidden: "  " };

// Both sources are highlighted whole, because a hunk can begin inside a comment. A line shows its old and new number.
function Diff({ text, before }: { text: string; before: string }) {
  const oldLines = linesOf(before);
  const newLines = linesOf(text);
  const [noOld, noNew] = [oldLines, newLines].map((lines) => " ".repeat(lines[0]!.number.length));
  const hunks = difference(before, text).map(({ kind, lines: { length } }) => {
    const removed = kind === "added" ? [] : oldLines.splice(0, length);
    const added = kind === "removed" ? [] : newLines.splice(0, length);
    const lines = (kind === "removed" ? removed : added).map(({ tokens }, i) => ({
      tokens,
      number: `${removed[i]?.number ?? noOld} ${added[i]?.number ?? noNew}`,
    }));
    return { kind, lines };
  });
  return (
    <div class="source" role="group" aria-label="Source diff" tabIndex={0}>
      {hunks.map(({ kind, lines }, index) => {
        const code = (
          <pre key={index} class={kind}>
            <Lines lines={lines} prefix={kPrefixes[kind]} />
          </pre>
        );
        if (kind !== "hidden") return code;
        return (
          <details key={index}>
            <summary>{count(lines.length)} unchanged lines</summary>
            {code}
          </details>
        );
      })}
    </div>
  );
}

// The button copies all of `text`, also when a diff against `before` is shown.
export function Source({ text, before }: { text: string; before?: string }) {
  const code = useMemo(() => {
    if (before === undefined) return <Listing text={text} />;
    if (before === text) return <p class="source soft">The source is unchanged.</p>;
    return <Diff text={text} before={before} />;
  }, [text, before]);
  return (
    <div class="listing">
      <CopyButton text={text} />
      {code}
    </div>
  );
}

function Side({ text, label, changes, kind }: { text: string; label: string; changes: Changes; kind: "removed" | "added" }) {
  if (!text) return <p class="soft">The kernel's source is not available.</p>;
  return (
    <div class="listing">
      <CopyButton text={text} />
      <div class="source" role="group" aria-label={label} tabIndex={0}>
        {linesOf(text).map((line, index) => {
          const ranges = changes.get(index);
          return (
            <pre key={index} class={ranges && kind}>
              <Lines lines={[{ ...line, tokens: markRanges(line.tokens, ranges ?? []) }]} prefix={kPrefixes[ranges ? kind : "same"]} />
            </pre>
          );
        })}
      </div>
    </div>
  );
}

// Shows two whole sources side by side, and marks the lines and words that differ. An empty source is unknown.
export function SourcePair({ before, after, labels }: { before: string; after: string; labels: [string, string] }) {
  const changes = useMemo(() => (before && after ? changesOf(before, after) : [new Map(), new Map()]), [before, after]);
  if (before && before === after)
    return (
      <>
        <h4>The kernel is the same before and after</h4>
        <Source text={after} />
      </>
    );
  return (
    <div class="pair sides">
      {[before, after].map((text, side) => (
        <div key={side}>
          <h4>{labels[side]}</h4>
          <Side text={text} label={labels[side]!} changes={changes[side]!} kind={side ? "added" : "removed"} />
        </div>
      ))}
    </div>
  );
}
