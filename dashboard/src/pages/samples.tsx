// Lists a run's finished episodes, newest first. The filter is part of the address, so a view can be shared.
import { useEffect, useRef, useState } from "preact/hooks";
import { usePolled } from "../api";
import { words } from "../format";
import { kOutcomes } from "../learning";
import { Page, ProblemNote } from "../parts";
import type { TrainingSample, TrainingSamples } from "../records";
import { SampleTable } from "../sample_tables";
import { queryOf, readFilter, type SampleFilter, samplesLink } from "../samples";

const kSamplesPerPage = 32;
const kFates: TrainingSample["fate"][] = ["trained", "stale", "dropped", "pending", "unused", "unknown"];

export function Samples({ run }: { run: string }) {
  const [filter, setFilter] = useState(() => readFilter(location.hash));
  const [cursors, setCursors] = useState<string[]>([]); // Each is the last sample of an earlier page.
  useEffect(() => {
    const read = () => {
      setFilter(readFilter(location.hash));
      setCursors([]);
    };
    addEventListener("hashchange", read);
    return () => removeEventListener("hashchange", read);
  }, []);
  // The fields are not controlled, because each poll would otherwise reset a text that is being typed.
  const task = useRef<HTMLInputElement>(null);
  const step = useRef<HTMLInputElement>(null);
  useEffect(() => {
    task.current!.value = filter.task;
    step.current!.value = filter.step;
  }, [filter]);
  const query = queryOf({ ...filter, newest_first: 1, count: kSamplesPerPage, after: cursors.at(-1) ?? "" });
  const page = usePolled<TrainingSamples>(`v1/runs/${run}/samples${query}`, 10);
  const last = page.value?.samples.at(-1);
  const change = (name: keyof SampleFilter) => (event: { currentTarget: { value: string } }) => {
    const changed = { ...filter, [name]: event.currentTarget.value.trim() };
    setFilter(changed);
    setCursors([]);
    history.replaceState(null, "", samplesLink(run, changed));
  };
  const choice = (label: string, name: keyof SampleFilter, values: string[]) => (
    <label>
      {label}{" "}
      <select value={filter[name]} onChange={change(name)}>
        <option value="">all</option>
        {values.map((value) => (
          <option key={value} value={value}>
            {words(value)}
          </option>
        ))}
      </select>
    </label>
  );
  return (
    <Page title={`Samples of run ${run}`} tools={<a href={`#/runs/${run}`}>Run {run}</a>}>
      <section>
        <div class="tools">
          <label>
            Task <input ref={task} type="search" size={30} onChange={change("task")} />
          </label>
          {choice("Outcome", "outcome", kOutcomes.flatMap(({ of }) => of))}
          {choice("Fate", "fate", kFates)}
          <label>
            Step <input ref={step} type="number" min={0} onChange={change("step")} />
          </label>
          <button disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
            Newer
          </button>
          <button disabled={!page.value?.more} onClick={() => last && setCursors([...cursors, `${last.group}/${last.episode}`])}>
            Older
          </button>
        </div>
        {page.problem && <ProblemNote problem={page.problem} />}
        <SampleTable run={run} caption="Samples, newest first" samples={page.value?.samples ?? []} empty={(page.value ?? page.problem) ? "No finished episode matches." : "Loading …"} />
      </section>
      <p class="footnote">
        Each episode links to its conversation. An episode is pending until a checkpoint holds its step. A turn has no advantage if it is masked or its group's rewards are equal.
      </p>
    </Page>
  );
}
