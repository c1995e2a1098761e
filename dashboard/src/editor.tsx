// A field for source text, with line numbers and with each error at its line.
import type { ComponentChildren } from "preact";
import { useEffect, useId, useRef } from "preact/hooks";
import { type LineError, rangeOfLine, type TextFile } from "./submission";

interface Props {
  label: string;
  text: string;
  onChange: (text: string) => void;
  rows?: number;
  placeholder?: string;
  errors?: LineError[];
  checked?: string; // The errors refer to this text, which the user may have edited since.
}

export function Editor({ label, text, onChange, rows = 14, placeholder, errors = [], checked = "" }: Props) {
  const id = useId();
  const field = useRef<HTMLTextAreaElement>(null);
  const numbers = useRef<HTMLPreElement>(null);
  const select = (line: number) => {
    field.current?.focus();
    field.current?.setSelectionRange(...rangeOfLine(text, line));
  };
  return (
    <section class="editor">
      <label for={id}>{label}</label>
      <div class="field">
        <pre ref={numbers} aria-hidden="true" data-numbers={text.split("\n").map((_, index) => index + 1).join("\n")} />
        <textarea
          id={id}
          ref={field}
          rows={rows}
          wrap="off"
          spellcheck={false}
          placeholder={placeholder}
          aria-invalid={errors.length > 0}
          value={text}
          onInput={(event) => onChange(event.currentTarget.value)}
          onScroll={(event) => void (numbers.current!.scrollTop = event.currentTarget.scrollTop)}
        />
      </div>
      {errors.map(({ line, column, message }, index) => (
        <div key={index} role="alert" class="problem">
          <button type="button" onClick={() => select(line)}>
            Line {line}
          </button>{" "}
          <span class="message">{message}</span>
          <pre>{`${checked.slice(...rangeOfLine(checked, line))}\n${"^".padStart(column)}`}</pre>
        </div>
      ))}
    </section>
  );
}

export function FilePicker({ children, multiple, onLoad }: { children: ComponentChildren; multiple?: boolean; onLoad: (files: TextFile[]) => void }) {
  const load = async (input: HTMLInputElement) => {
    const read = async (file: File) => ({ name: file.name, text: (await file.text()).replaceAll("\r\n", "\n") });
    const files = await Promise.all(Array.from(input.files ?? [], read));
    input.value = ""; // The same file can then be loaded again after it has changed.
    if (files.length > 0) onLoad(files);
  };
  return (
    <label class="upload">
      {children}
      <input type="file" multiple={multiple} onChange={(event) => void load(event.currentTarget)} />
    </label>
  );
}

// Scrolls an error into the window whenever `refusal` is a new one. It takes the first of the last field, because a run file's error only refers to its suite's.
export function useErrorInView(refusal: unknown) {
  useEffect(() => {
    if (refusal) [...document.querySelectorAll("main [role=alert]:not([role=alert] + *)")].at(-1)?.scrollIntoView({ block: "nearest" });
  }, [refusal]);
}
