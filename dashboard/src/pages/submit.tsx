// Submits a run file with its suite, and shows each error at its line.
import { useEffect, useRef, useState } from "preact/hooks";
import { ForSubmitters } from "../account";
import { ask, mayHaveArrived, Problem, send } from "../api";
import { DraftStore } from "../drafts";
import { Editor, FilePicker, useErrorInView } from "../editor";
import { count } from "../format";
import { Page, ProblemNote, TokenForm } from "../parts";
import type { SuiteSummary } from "../records";
import { useStore } from "../store";
import { type Draft, isNamed, kExample, missingSuites, placeErrors, requestOf, type TextFile, withFiles } from "../submission";
import { randomKey } from "../tab_storage";
import { type CheckProgress, checkTasks, readRunFile } from "../task_check";
import { judgeDraft } from "./judge";

const stored = new DraftStore("run", {
  draft: kExample,
  key: randomKey(), // This idempotency key changes only after the gateway has accepted a run.
  unanswered: false, // The draft has passed its check and was sent, but no response has arrived.
  submittedAs: 0,
});

const edit = (draft: Draft) => stored.change({ draft, unanswered: false, submittedAs: 0 });

// Returns the run's number. The gateway returns the same run for a repeated request.
async function sendRun(draft: Draft, key: string): Promise<number> {
  const isCurrent = () => stored.get().draft === draft;
  stored.change({ unanswered: isCurrent() });
  try {
    const { run } = (await send("POST", "v1/runs", requestOf(draft), { "Idempotency-Key": key })) as { run: number };
    stored.change({ key: randomKey(), unanswered: false, submittedAs: isCurrent() ? run : 0 });
    return run;
  } catch (problem) {
    if (!mayHaveArrived(problem as Problem)) stored.change({ unanswered: false });
    throw problem;
  }
}

function OtherFile({ draft, file }: { draft: Draft; file: TextFile }) {
  const named = isNamed(draft, file);
  return (
    <li>
      <code>{file.name}</code> {named ? "is sent with the run." : "is not sent, because neither the run file nor a suite names it."}{" "}
      {!named && !/\.ya?ml$/.test(file.name) && (
        <a href="#/judge" onClick={() => judgeDraft.change({ kernel: file.text })}>
          Judge this kernel
        </a>
      )}{" "}
      <button aria-label={`Remove ${file.name}`} onClick={() => edit({ ...draft, others: draft.others.filter((other) => other !== file) })}>
        Remove
      </button>
    </li>
  );
}

function SubmitForm() {
  const { draft, key, unanswered, submittedAs } = useStore(stored);
  const [busy, setBusy] = useState(false);
  const [progress, setProgress] = useState<CheckProgress>();
  // `unchecked` means that the check of the tasks could not finish.
  const [refused, setRefused] = useState<{ draft: Draft; problem: Problem; unchecked: boolean }>();
  const check = useRef<AbortController>();
  useEffect(() => () => check.current?.abort(), []);
  useErrorInView(refused);
  const errors = placeErrors(refused?.problem.detail ?? "", refused?.draft.suite.name ?? "");

  const findErrors = async (signal: AbortSignal) => {
    const suites = (await ask<SuiteSummary[]>("v1/suites", signal)).map(({ name }) => name);
    const missing = missingSuites(draft, readRunFile(draft.run).suites, suites);
    return missing.length > 0 ? missing : checkTasks(requestOf(draft), send, signal, (now) => signal.aborted || setProgress(now));
  };
  const submit = async (checks: boolean) => {
    check.current?.abort();
    const { signal } = (check.current = new AbortController());
    setBusy(true);
    setRefused(undefined);
    let unchecked = checks;
    try {
      const findings = checks ? await findErrors(signal) : [];
      signal.throwIfAborted();
      unchecked = false;
      setProgress(undefined);
      if (findings.length > 0) throw new Problem(400, "Some tasks cannot be used", findings.join("\n"));
      const run = await sendRun(draft, key);
      if (!signal.aborted) location.hash = `#/runs/${run}`;
      return;
    } catch (problem) {
      if (signal.aborted) return;
      setRefused({ draft, problem: problem as Problem, unchecked });
    }
    setProgress(undefined);
    setBusy(false);
  };
  const replace = (next: Draft) => {
    edit(next);
    setRefused(undefined);
  };

  const isPlaced = errors.run.length + errors.suite.length > 0;
  const status = refused?.problem.status;
  return (
    <>
      <div class="tools">
        <FilePicker multiple onLoad={(files) => replace(withFiles(stored.get().draft, files))}>
          Load a run file, suites and starter kernels
        </FilePicker>
        <button disabled={busy || JSON.stringify(draft) === JSON.stringify(kExample)} onClick={() => replace(kExample)}>
          Replace with the example
        </button>
      </div>
      <div class="pair">
        <Editor label="Run file" text={draft.run} checked={refused?.draft.run} errors={errors.run} onChange={(run) => edit({ ...draft, run })} />
        <Editor
          label={`Suite, as ${draft.suite.name}`}
          text={draft.suite.text}
          checked={refused?.draft.suite.text}
          errors={errors.suite}
          onChange={(text) => edit({ ...draft, suite: { ...draft.suite, text } })}
        />
      </div>
      {draft.others.length > 0 && (
        <ul class="files" aria-label="Other files">
          {draft.others.map((file) => (
            <OtherFile key={file.name} draft={draft} file={file} />
          ))}
        </ul>
      )}
      {refused && !isPlaced && <ProblemNote problem={refused.problem} />}
      {isPlaced && errors.elsewhere.length > 0 && <pre class="problem">{errors.elsewhere.join("\n")}</pre>}
      {(status === 401 || status === 403) && <TokenForm />}
      {unanswered && !busy && <p class="note">The run may have started. Press Submit again to find out, which cannot start a second run.</p>}
      {submittedAs > 0 && !busy && (
        <p>
          This draft was submitted as <a href={`#/runs/${submittedAs}`}>run {submittedAs}</a>. Submit starts another run.
        </p>
      )}
      <div class="tools">
        <button class="main" disabled={busy} onClick={() => void submit(!unanswered)}>
          Submit
        </button>
        {(progress || refused?.unchecked) && <button onClick={() => void submit(false)}>Skip the check and submit</button>}
        <span class="soft" role="status">
          {progress
            ? `Checked ${count(progress.checked)} of ${count(progress.tasks)} tasks.${progress.waiting && ` Wait reason: ${progress.waiting}.`}`
            : "A worker checks each task's reference before the run starts."}
        </span>
      </div>
    </>
  );
}

export const Submit = () => (
  <Page title="Submit a run">
    <ForSubmitters action="Submitting a run">
      <SubmitForm />
    </ForSubmitters>
  </Page>
);
