// A run's training metrics and configuration, with other runs overlaid.
import { useMemo, useState } from "preact/hooks";
import { useAnswers } from "./api";
import { Chart, type Line } from "./chart";
import { type ChartOptions, kMaxCompared, kMaxSmoothing, parametersOf, readOptions } from "./chart_options";
import { compareSpecs, type Setting } from "./configuration";
import { count, fixed } from "./format";
import { emptyText, ProblemNote, Table } from "./parts";
import type { TrainingHistory } from "./record_parts";
import type { RunSpec, RunStatus } from "./records";
import { RolloutTable } from "./rollout_tables";
import { NoGradientTable } from "./sample_tables";
import { useStore } from "./store";
import { runTitle } from "./tenants";
import { alignSteps, kKernelMetrics, kMetrics, type Metric, seriesOf, smooth, varies } from "./training";
import { ValidationCharts, ValidationTable } from "./validation_charts";
import { address, changeView } from "./view";

// Step reports and the configuration come only with the first page of a history.
const historyPath = (run: RunStatus) => `v1/runs/${run.run}/history?count=1`;

// Browsers limit the rate of address changes, so a slider calls `preview` while it moves, and `save` when it is released.
function useChartOptions() {
  const saved = readOptions(useStore(address));
  const [smoothing, preview] = useState<number>();
  const save = (changed: ChartOptions) => {
    preview(undefined);
    changeView(parametersOf(changed));
  };
  return { options: { ...saved, smoothing: smoothing ?? saved.smoothing }, preview, save };
}

// Returns the runs that the address overlays on `run`.
export function useComparedRuns(run: RunStatus, runs: RunStatus[]): RunStatus[] {
  return readOptions(useStore(address)).compare.flatMap((number) => runs.find((other) => other.run === number && number !== run.run) ?? []);
}

function Legend({ runs, remove }: { runs: RunStatus[]; remove: (run: number) => void }) {
  return (
    <ul class="legend runs" aria-label="Runs in the charts">
      {runs.map((status, index) => (
        <li key={status.run}>
          <i class={`swatch series-${index}`} /> {index === 0 ? runTitle(status) : <a href={`#/runs/${status.run}`}>{runTitle(status)}</a>}
          {status.version.step === 0 && <span class="soft"> (no training steps)</span>}{" "}
          {index > 0 && (
            <button aria-label={`Remove run ${status.run}`} onClick={() => remove(status.run)}>
              ×
            </button>
          )}
        </li>
      ))}
    </ul>
  );
}

interface ChartsProps {
  runs: RunStatus[];
  histories: (TrainingHistory | undefined)[];
  smoothing: number;
  metrics?: Metric[];
  onlyVarying?: boolean; // A constant metric gets no chart.
}

export function Charts({ runs, histories, smoothing, metrics = kMetrics, onlyVarying }: ChartsProps) {
  const { steps, reports } = alignSteps(histories.map((history) => history?.steps ?? []));
  if (steps.length === 0) return <p class="empty">{emptyText({ value: histories[0] }, "This run has no training steps.")}</p>;
  return (
    <div class="charts">
      {metrics.map((metric) => {
        const raw = runs.flatMap(({ run, conversations_trained: conversations }, series): Line[] => {
          if (conversations != null && kKernelMetrics.includes(metric)) return []; // Its batches hold no kernel.
          const values = seriesOf(metric, reports[series]!);
          return values ? [{ name: `run ${run}`, values, tone: "faint", series }] : [];
        });
        if (raw.length === 0 || (onlyVarying && !varies(raw.map(({ values }) => values)))) return null;
        const smoothed = raw.map((line): Line => ({ ...line, values: smooth(line.values, smoothing), readings: line.values, tone: "main" }));
        return (
          <Chart
            key={metric.title}
            title={metric.title}
            unit={metric.unit}
            perStep
            axis={metric.axis}
            x={steps}
            lines={[...raw, ...smoothed]}
            tellX={(step) => `step ${count(step)}`}
            tell={metric.format}
          />
        );
      })}
    </div>
  );
}

function Configuration({ runs }: { runs: { run: number; spec: RunSpec }[] }) {
  const settings = compareSpecs(runs.map(({ spec }) => spec));
  const differing = settings.filter(({ differs }) => differs);
  return (
    <details class="configuration">
      <summary>Configuration{runs.length > 1 && ` (differences: ${count(differing.length)})`}</summary>
      <Table
        caption={runs.length > 1 ? "Settings, differences first" : "Settings"}
        columns={[
          { head: "Setting", cell: ({ name }) => <code>{name}</code> },
          ...runs.map(({ run }, index) => ({ head: `Run ${run}`, cell: ({ values }: Setting) => values[index] ?? "–" })),
        ]}
        rows={[...differing, ...settings.filter(({ differs }) => !differs)]}
        keyOf={({ name }) => name}
        marked={({ differs }) => differs}
        empty=""
      />
    </details>
  );
}

export function Training({ run, runs }: { run: RunStatus; runs: RunStatus[] }) {
  const { options, preview, save } = useChartOptions();
  const others = runs.filter((other) => other.run !== run.run);
  const compared = useComparedRuns(run, runs);
  const compare = compared.map((other) => other.run);
  const choices = others.filter((other) => !compare.includes(other.run)).reverse();
  const shown = [run, ...compared];
  const { answers, problem } = useAnswers<TrainingHistory>(
    shown.map(historyPath),
    (history, index) =>
      (history.steps?.at(-1)?.step ?? 0) === shown[index]?.version.step &&
      history.validations?.at(-1)?.number === shown[index]?.validation?.latest?.number,
  );
  const histories = shown.map((one) => answers.get(historyPath(one)));
  // The cluster's status changes every few seconds, and must not redraw the charts.
  const charts = useMemo(
    () => (
      <>
        {histories.some((history) => history?.validations?.length) && (
          <>
            <h3>Validation</h3>
            <ValidationCharts runs={shown} histories={histories} />
            <h3>Training batches</h3>
          </>
        )}
        <Charts runs={shown} histories={histories} smoothing={options.smoothing} />
      </>
    ),
    [answers, compare.join(), options.smoothing],
  );
  const specs = shown.flatMap((one, index) => {
    const spec = histories[index]?.spec;
    return spec ? [{ run: one.run, spec }] : [];
  });
  return (
    <section class="training">
      <h2>Training</h2>
      <div class="tools">
        <label>
          Compare with{" "}
          <select
            value=""
            disabled={choices.length === 0 || compare.length >= kMaxCompared}
            onChange={(event) => save({ ...options, compare: [...compare, Number(event.currentTarget.value)] })}
          >
            <option value="">add a run …</option>
            {choices.map((other) => (
              <option key={other.run} value={other.run}>{runTitle(other)}</option>
            ))}
          </select>
        </label>
        <label>
          Smoothing{" "}
          <input
            type="range"
            min={0}
            max={kMaxSmoothing}
            step={0.01}
            value={options.smoothing}
            onInput={(event) => preview(event.currentTarget.valueAsNumber)}
            onChange={(event) => save({ ...options, smoothing: event.currentTarget.valueAsNumber })}
          />{" "}
          {fixed(options.smoothing, 2)}
          {options.smoothing > 0 && <span class="soft"> (faint lines and all figures are unsmoothed)</span>}
        </label>
        <Legend runs={shown} remove={(removed) => save({ ...options, compare: compare.filter((other) => other !== removed) })} />
      </div>
      {problem && <ProblemNote problem={problem} />}
      {specs.length > 0 && <Configuration runs={specs} />}
      {new Set(specs.map(({ spec }) => spec.reward_formula || spec.reward)).size > 1 && (
        <p class="note">These runs have different reward functions, so their rewards cannot be compared.</p>
      )}
      {(histories[0] || !problem) && charts}
      <RolloutTable reports={histories[0]?.steps ?? []} />
      <NoGradientTable run={run.run} reports={histories[0]?.steps ?? []} />
      {run.validation && <ValidationTable run={run} rounds={histories[0]?.validations ?? []} />}
    </section>
  );
}
