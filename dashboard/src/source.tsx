// Highlighted source code with a copy button, alone or as a diff.
import { Fragment } from "preact";
import { useMemo, useState } from "preact/hooks";
import { difference } from "./episode";
import { count } from "./format";
import { highlightLines, type Language, type Token } from "./highlight";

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

function Lines({ lines, prefix = "" }: { lines: Token[][]; prefix?: string }) {
  return lines.map((tokens, line) => (
    <Fragment key={line}>
      {prefix}
      {tokens.map(({ text, scope }) => (scope ? <span class={scope}>{text}</span> : text))}
      {"\n"}
    </Fragment>
  ));
}

function Listing({ text, language }: { text: string; language: Language }) {
  return (
    <pre class="source" tabIndex={0} aria-label="Source">
      <Lines lines={highlightLines(text.replace(/\n$/, ""), language)} />
    </pre>
  );
}

const kPrefixes = { same: "  ", added: "+ ", removed: "- ", hidden: "  " };

// Both sources are highlighted whole, because a hunk can begin inside a comment.
function Diff({ text, before, language }: { text: string; before: string; language: Language }) {
  const oldLines = highlightLines(before, language);
  const newLines = highlightLines(text, language);
  const hunks = difference(before, text).map(({ kind, lines: { length } }) => {
    const removed = kind === "added" ? [] : oldLines.splice(0, length);
    return { kind, lines: kind === "removed" ? removed : newLines.splice(0, length) };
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
export function Source({ text, before, language = "cuda" }: { text: string; before?: string; language?: Language }) {
  const code = useMemo(() => {
    if (before === undefined) return <Listing text={text} language={language} />;
    if (before === text) return <p class="source soft">The source is unchanged.</p>;
    return <Diff text={text} before={before} language={language} />;
  }, [text, before, language]);
  return (
    <div class="listing">
      <CopyButton text={text} />
      {code}
    </div>
  );
}
