// Judges one kernel, and shows the verdict beside its source. The address names the attempt that is shown.
import { useEffect, useState } from "preact/hooks";
import { ForSubmitters } from "../account";
import { Act } from "../action";
import { withParameters } from "../address";
import { mayHaveArrived, type Problem, send, useAnswers } from "../api";
import { DraftStore } from "../drafts";
import { Editor, FilePicker } from "../editor";
import { Evidence, verdictOf } from "../evidence";
import { sentence } from "../format";
import { evaluationOf, hasTask, type JudgeForm, kEmptyForm } from "../judging";
import { emptyText, Page, ProblemNote, Table, TokenForm, withCode } from "../parts";
import type { CandidateResult, Evaluation, EvaluationPage } from "../records";
import { useStore } from "../store";
import { randomKey } from "../tab_storage";
import { Choice, placedErrors, type Refusal, TaskPicker } from "../task_picker";
import { address, changeView, useParameter } from "../view";

const kMaxAttempts = 20;
const kPollSeconds = 0.5;

interface Attempt {
  id: string; // The gateway knows the evaluation by this id.
  number: number;
  form: JudgeForm;
  verdict?: { task: string; device: string; text: string };
}

type Response = EvaluationPage & { results: (CandidateResult & (Evaluation | { outcome?: undefined }))[] };

export const judgeDraft = new DraftStore<JudgeForm>("kernel", kEmptyForm);

// The idempotency key changes only after the gateway has accepted an evaluation. The newest attempt comes first.
const attempted = new DraftStore("attempts", { key: randomKey(), attempts: [] as Attempt[] });

// Returns the evaluation's id. The gateway returns the same evaluation for a repeated request.
async function startAttempt(form: JudgeForm, key: string): Promise<string> {
  attempted.change({ key }); // A reload must not lose the key of the first attempt.
  const { id } = (await send("POST", "v1/evaluations", evaluationOf(form), { "Idempotency-Key": key })) as Response;
  const earlier = attempted.get().attempts.filter((attempt) => attempt.id !== id);
  attempted.change({ key: randomKey(), attempts: [{ id, number: (earlier[0]?.number ?? 0) + 1, form }, ...earlier].slice(0, kMaxAttempts) });
  return id;
}

function recordVerdict(id: string, [result]: Response["results"]) {
  const verdict = result?.outcome ? { task: result.task, device: result.device.name, text: verdictOf(result) } : { task: "", device: "", text: "no result" };
  attempted.change({ attempts: attempted.get().attempts.map((attempt) => (attempt.id === id ? { ...attempt, verdict } : attempt)) });
}

const pathOf = (id: string) => `v1/evaluations/${encodeURIComponent(id)}`;

// `attempt` is undefined for an evaluation of another tab or user.
function Verdict({ id, attempt, form }: { id: string; attempt?: Attempt; form: JudgeForm }) {
  const { answers, problem } = useAnswers<Response>([pathOf(id)], ({ ended }) => ended, kPollSeconds);
  const response = answers.get(pathOf(id));
  useEffect(() => {
    if (response?.ended) recordVerdict(id, response.results);
  }, [response?.ended]);
  const result = response?.results[0];
  const isEdited = attempt && JSON.stringify(evaluationOf(attempt.form)) !== JSON.stringify(evaluationOf(form));
  const state = result?.outcome ? verdictOf(result) : result ? "no result" : response && (response.waits.length > 0 ? "waiting" : "being judged …");
  return (
    <>
      <h2 aria-live="polite" class={result && !result.outcome?.correct ? "bad" : undefined}>
        {attempt ? `Attempt ${attempt.number}` : "Verdict"}: {state ?? emptyText({ problem }, "")}
      </h2>
      {problem && <ProblemNote problem={problem} />}
      {isEdited && (
        <p class="note">
          The kernel, the task or a setting has changed since this attempt. <button onClick={() => judgeDraft.change(attempt.form)}>Restore this attempt</button>
        </p>
      )}
      {response?.ended === false && (
        <>
          {response.waits.map(({ why, remedy }) => (
            <p key={why}>{withCode([why, remedy].filter(Boolean).map(sentence).join(" "))}</p>
          ))}
          <p>
            <Act label="Cancel the evaluation" question="The evaluation stops, and gets no verdict." act={["DELETE", pathOf(id)]} />
          </p>
        </>
      )}
      {result?.error && <p class="note">{sentence(result.error)}</p>}
      {result?.outcome && (
        <>
          <p class="soft">
            {result.task} · depth {result.depth} · {result.outcome.correct?.speedup ? "speed-up over eager PyTorch · " : ""}
            <a href={`#/jobs/${result.job}`}>job {result.job}</a>
          </p>
          {result.describe && !result.outcome.correct && <p class="note describe">{result.describe}</p>}
          <Evidence of={result} />
        </>
      )}
    </>
  );
}

function Attempts({ attempts, shown }: { attempts: Attempt[]; shown: string }) {
  const hash = useStore(address);
  return (
    <Table
      caption="Attempts in this tab"
      columns={[
        { head: "Attempt", number: true, cell: ({ id, number }) => <a href={withParameters(hash, { attempt: id })}>{number}</a> },
        { head: "Task", wraps: true, cell: ({ verdict }) => verdict?.task || "–" },
        { head: "Device", wraps: true, cell: ({ verdict }) => verdict?.device || "–" },
        { head: "Depth", cell: ({ form }) => form.depth },
        { head: "Verdict", cell: ({ verdict }) => verdict?.text ?? "not read yet" },
      ]}
      rows={attempts}
      keyOf={({ id }) => id}
      marked={({ id }) => id === shown}
      empty=""
    />
  );
}

function JudgeFormAndVerdict() {
  const form = useStore(judgeDraft);
  const { key, attempts } = useStore(attempted);
  const shown = useParameter("attempt") || (attempts[0]?.id ?? "");
  const [busy, setBusy] = useState(false);
  const [refusal, setRefusal] = useState<Refusal>();
  const change = (changes: Partial<JudgeForm>) => {
    if (changes.origin) setRefusal(undefined);
    judgeDraft.change(changes);
  };
  const lacks = !hasTask(form) ? "Choose or paste a task." : form.kernel.trim() === "" && "Paste or load a kernel.";
  const judge = async () => {
    if (busy || lacks) return;
    const page = address.get();
    setBusy(true);
    setRefusal(undefined);
    try {
      const attempt = await startAttempt(form, key);
      if (address.get() === page) changeView({ attempt });
    } catch (problem) {
      setRefusal({ form, problem: problem as Problem });
    }
    setBusy(false);
  };
  const unplaced = placedErrors(refusal).length === 0 ? refusal?.problem : undefined;
  return (
    <div class="judge">
      <div onKeyDown={(event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && void judge()}>
        <TaskPicker form={form} change={change} refusal={refusal} onRefusal={setRefusal} />
        <Editor
          label="Kernel"
          rows={form.origin === "cluster" ? 22 : 13}
          text={form.kernel}
          placeholder="CUDA with a launch plan or a launcher, or Python with a ModelNew"
          onChange={(kernel) => change({ kernel })}
        />
        <div class="tools">
          <FilePicker onLoad={([file]) => change({ kernel: file!.text })}>Load a kernel</FilePicker>
          <Choice label="Device" value={form.device} choices={["auto", "cuda", "host"]} onChange={(device) => change({ device })} />
          <Choice label="Depth" value={form.depth} choices={["verify", "screen", "measure", "confirm"]} onChange={(depth) => change({ depth })} />
          <label>
            <input type="checkbox" checked={form.compile} disabled={form.depth === "verify"} onChange={(event) => change({ compile: event.currentTarget.checked })} /> Time
            torch.compile too
          </label>
        </div>
        <div class="tools">
          <button class="main" disabled={busy || Boolean(lacks)} onClick={() => void judge()}>
            Judge
          </button>
          <span class="soft" role="status">
            {busy ? (form.origin === "problem" ? "The gateway imports the problem …" : "Sending …") : lacks || "Ctrl+Enter also judges. Each attempt takes one evaluation of the quota."}
          </span>
        </div>
      </div>
      <section aria-label="Verdict">
        {unplaced && <ProblemNote problem={unplaced} />}
        {unplaced && mayHaveArrived(unplaced) && <p>Press Judge again. The same kernel is not evaluated twice.</p>}
        {(unplaced?.status === 401 || unplaced?.status === 403) && <TokenForm />}
        {shown && !busy && !refusal && <Verdict key={shown} id={shown} attempt={attempts.find(({ id }) => id === shown)} form={form} />}
        {!shown && !refusal && <p class="empty">The verdict appears here: whether the kernel is correct, and how fast it is.</p>}
        {attempts.length > 1 && !refusal && <Attempts attempts={attempts} shown={shown} />}
      </section>
    </div>
  );
}

export const Judge = () => (
  <Page title="Judge a kernel">
    <ForSubmitters action="Judging a kernel">
      <JudgeFormAndVerdict />
    </ForSubmitters>
  </Page>
);
