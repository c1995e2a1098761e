// Submits a run file with its suite, and shows each error at its line.
import { useRef, useState } from "preact/hooks";
import { act, type Problem } from "../api";
import { Page, ProblemNote, TokenForm } from "../parts";
import { type Draft, type LineError, placeErrors, rangeOfLine, requestOf, withFiles } from "../submission";

const kExample: Draft = {
  run: "run: first\nsuites: [suite.yaml]\npolicy: search\nbudget: {evaluations: 64}\n",
  suite: { name: "suite.yaml", text: "" },
  others: [],
};

// `checked` is the text that the errors refer to, which the user may have edited since.
function Editor(props: { label: string; text: string; checked: string; errors: LineError[]; onChange: (text: string) => void }) {
  const field = useRef<HTMLTextAreaElement>(null);
  const select = (line: number) => {
    field.current?.focus();
    field.current?.setSelectionRange(...rangeOfLine(props.text, line));
  };
  return (
    <section class="editor">
      <label>
        {props.label}
        <textarea
          ref={field}
          rows={14}
          wrap="off"
          spellcheck={false}
          aria-invalid={props.errors.length > 0}
          value={props.text}
          onInput={(event) => props.onChange(event.currentTarget.value)}
        />
      </label>
      {props.errors.map(({ line, column, message }, index) => (
        <div key={index} role="alert" class="problem">
          <button type="button" onClick={() => select(line)}>
            Line {line}
          </button>{" "}
          {message}
          <pre>{`${props.checked.slice(...rangeOfLine(props.checked, line))}\n${"^".padStart(column)}`}</pre>
        </div>
      ))}
    </section>
  );
}

export function Submit() {
  const [draft, setDraft] = useState(kExample);
  const [busy, setBusy] = useState(false);
  const [refused, setRefused] = useState<{ draft: Draft; problem: Problem }>();
  const errors = placeErrors(refused?.problem.detail ?? "", refused?.draft.suite.name ?? "");

  const choose = async (chosen: FileList | null) => {
    const read = async (file: File) => ({ name: file.name, text: (await file.text()).replaceAll("\r\n", "\n") });
    const files = await Promise.all(Array.from(chosen ?? [], read));
    setDraft((current) => withFiles(current, files));
  };
  const submit = async () => {
    setBusy(true);
    try {
      const { run } = (await (await act("POST", "v1/runs", requestOf(draft))).json()) as { run: number };
      location.hash = `#/runs/${run}`;
    } catch (problem) {
      setRefused({ draft, problem: problem as Problem });
    }
    setBusy(false);
  };

  const isPlaced = errors.run.length + errors.suite.length > 0;
  const status = refused?.problem.status;
  return (
    <Page title="Submit a run">
      <p>
        <label>
          Load a run file, suites and starter kernels <input type="file" multiple onChange={(event) => void choose(event.currentTarget.files)} />
        </label>
      </p>
      <Editor label="Run file" text={draft.run} checked={refused?.draft.run ?? ""} errors={errors.run} onChange={(run) => setDraft({ ...draft, run })} />
      <Editor
        label={`Suite, as ${draft.suite.name}`}
        text={draft.suite.text}
        checked={refused?.draft.suite.text ?? ""}
        errors={errors.suite}
        onChange={(text) => setDraft({ ...draft, suite: { ...draft.suite, text } })}
      />
      {draft.others.length > 0 && <p class="soft">Also sent: {draft.others.map(({ name }) => name).join(", ")}</p>}
      {refused && !isPlaced && <ProblemNote problem={refused.problem} />}
      {isPlaced && errors.elsewhere.length > 0 && <pre class="problem">{errors.elsewhere.join("\n")}</pre>}
      {(status === 401 || status === 403) && <TokenForm />}
      <p>
        <button class="main" disabled={busy} onClick={() => void submit()}>
          Submit
        </button>
      </p>
    </Page>
  );
}
