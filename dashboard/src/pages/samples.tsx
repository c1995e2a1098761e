// Lists a run's finished episodes. The filter, the order and the page are part of the address, so a view can be shared.
import { useEffect, useRef, useState } from "preact/hooks";
import { queryOf } from "../address";
import { ask, useAnswers, usePolled } from "../api";
import { count, words } from "../format";
import { kOutcomes } from "../learning";
import { emptyText, Page, ProblemNote } from "../parts";
import type { BestRow, TrainingSample, TrainingSamples } from "../records";
import { SampleTable } from "../sample_tables";
import { idOf, readFilter, readSamples, type SampleFilter } from "../samples";
import { useStore } from "../store";
import { address, changeView, useCursors, useParameter } from "../view";

const kSamplesPerPage = 32;
const kFates: TrainingSample["fate"][] = ["trained", "stale", "dropped", "pending", "unused", "unknown"];

const readAll = (path: string, signal: AbortSignal) => readSamples(path, (page) => ask(page, signal));
const setFilter = (name: keyof SampleFilter, value: string) => changeView({ [name]: value.trim(), after: "" });

// The field is not controlled, because each poll would otherwise reset a text that is being typed.
function useField(value: string) {
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => void (field.current!.value = value), [value]);
  return field;
}

// The tasks of a large run take long to read, so they are read when the field is first used.
function TaskField({ run, task }: { run: string; task: string }) {
  const path = `v1/runs/${run}/champions`;
  const [used, setUsed] = useState(false);
  const rows = useAnswers<{ rows: BestRow[] }>(used ? [path] : [], () => true).answers.get(path)?.rows ?? [];
  return (
    <>
      <label>
        Task <input ref={useField(task)} type="search" size={30} list="tasks" onFocus={() => setUsed(true)} onChange={(event) => setFilter("task", event.currentTarget.value)} />
      </label>
      <datalist id="tasks">
        {rows.map((row) => (
          <option key={row.task} value={row.task} />
        ))}
      </datalist>
    </>
  );
}

export function Samples({ run }: { run: string }) {
  const filter = readFilter(useStore(address));
  const [cursors, setCursors] = useCursors("after"); // Each is the last sample of a newer page.
  const isSorted = useParameter("order") !== "";
  const query = queryOf({ ...filter, newest_first: 1, ...(!isSorted && { count: kSamplesPerPage, after: cursors.at(-1) ?? "" }) });
  const page = usePolled<TrainingSamples>(`v1/runs/${run}/samples${query}`, isSorted ? 30 : 10, isSorted ? readAll : ask);
  const samples = page.value?.samples ?? [];
  const last = samples.at(-1);
  const choice = (label: string, name: keyof SampleFilter, values: string[]) => (
    <label>
      {label}{" "}
      <select value={filter[name]} onChange={(event) => setFilter(name, event.currentTarget.value)}>
        <option value="">all</option>
        {values.map((value) => (
          <option key={value} value={value}>
            {words(value)}
          </option>
        ))}
      </select>
    </label>
  );
  const flag = (label: string, name: keyof SampleFilter) => (
    <label>
      <input type="checkbox" checked={filter[name] !== ""} onChange={(event) => setFilter(name, event.currentTarget.checked ? "1" : "")} /> {label}
    </label>
  );
  return (
    <Page title={`Samples of run ${run}`} tools={<a href={`#/runs/${run}`}>Run {run}</a>}>
      <section>
        <div class="tools">
          <TaskField run={run} task={filter.task} />
          {choice("Outcome", "outcome", kOutcomes.flatMap(({ of }) => of))}
          {choice("Fate", "fate", kFates)}
          <label>
            Step <input ref={useField(filter.step)} type="number" min={0} onChange={(event) => setFilter("step", event.currentTarget.value)} />
          </label>
          {flag("Cheated", "cheated")}
          {flag("Truncated", "cut_off")}
          {flag("Group without a gradient", "group_without_gradient")}
          {!isSorted && (
            <span class="tools">
              <button disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
                Newer
              </button>
              <button disabled={!page.value?.more} onClick={() => last && setCursors([...cursors, idOf(last)])}>
                Older
              </button>
            </span>
          )}
        </div>
        {page.problem && <ProblemNote problem={page.problem} />}
        {isSorted && page.value?.more && <p class="note">Only the newest {count(samples.length)} matching episodes are sorted. Choose a step or a task to sort all of its episodes.</p>}
        <SampleTable run={run} caption={isSorted ? "Samples, sorted" : "Samples, newest first"} samples={samples} sortable empty={emptyText(page, "No finished episode matches.")} />
      </section>
      <p class="footnote">
        Each episode links to its conversation. An episode is pending until a checkpoint holds its step. A turn has no advantage if it is masked or its group's rewards are equal.
      </p>
    </Page>
  );
}
