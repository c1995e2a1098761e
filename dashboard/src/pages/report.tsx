// The first page of a report. The file holds its text and tables, and this page draws the charts into their placeholders.
import { render } from "preact";
import { useEffect, useMemo } from "preact/hooks";
import { kFractionAxis, type ValueAxis } from "../axis";
import { Chart, type Line } from "../chart";
import { kMaxCompared } from "../chart_options";
import { count, fixed, percent } from "../format";
import { ImprovementCharts } from "../improvement_charts";
import { kOutcomes } from "../learning";
import { Page, Progress, Search, Table, useSearch } from "../parts";
import type { EvaluationPoint } from "../records";
import { curveOf, kProgress, meanCurve, tasksWithCurves, utilizationOf } from "../report_curves";
import type { SavedRun } from "../saved";
import { matches } from "../search";
import { kKernelMetrics, kOptimizerMetrics, varies } from "../training";
import { Charts } from "../training_charts";
import { ValidationCharts } from "../validation_charts";
import { Examples } from "../validation_examples";

const kColours = kMaxCompared + 1;
const kTaskCharts = 12;
const kSmoothing = 0.6;
const kMinCurveSteps = 3;

// A point is the mean of its part of the evaluations, and `x` is the middle of that part.
const progressText = (x: number) => `${fixed(x - kProgress[0]!, 0)} to ${fixed(x + kProgress[0]!, 0)} %`;

// Draws one line for each group of runs, and a faint line for each run of a larger group.
function GroupChart(props: { title: string; groups: SavedRun[][]; task?: string; axis?: ValueAxis; value: (point: EvaluationPoint) => number | null }) {
  const { title, groups, task, axis, value } = props;
  const lines = groups.flatMap((runs, index): Line[] => {
    const series = index % kColours;
    const curves = runs.map(({ evaluations }) =>
      curveOf(evaluations.filter((point) => point.outcome !== "infrastructure" && (task ?? point.task) === point.task).map(value)),
    );
    const name = `${runs[0]!.status.policy} (${runs.length > 1 ? "runs" : "run"} ${runs.map(({ status }) => status.run).join(", ")})`;
    const faint = curves.map((values): Line => ({ name, values, tone: "faint", series }));
    return [...(runs.length > 1 ? faint : []), { name, values: meanCurve(curves), tone: "main", series }];
  });
  return <Chart title={title} unit="by % of evaluations" perStep axis={axis} x={kProgress} lines={lines} tellX={progressText} tell={(y) => (axis === kFractionAxis ? percent(y) : fixed(y, 2))} />;
}

function TaskCharts({ groups }: { groups: SavedRun[][] }) {
  const filter = useSearch();
  const tasks = useMemo(() => tasksWithCurves(groups.flat().map((run) => run.evaluations)), [groups]);
  const matching = tasks.filter((task) => matches(filter, [task]));
  if (tasks.length === 0) return null;
  return (
    <>
      <h3>Mean reward by task</h3>
      {tasks.length > kTaskCharts && (
        <Search label="Find a task">
          {count(matching.length)} tasks{matching.length > kTaskCharts && `; the ${kTaskCharts} most evaluated are shown`}
        </Search>
      )}
      <div class="charts">
        {matching.slice(0, kTaskCharts).sort().map((task) => (
          <GroupChart key={task} title={task} groups={groups} task={task} value={(point) => point.reward} />
        ))}
      </div>
    </>
  );
}

// Each of the `groups` holds runs that differ only in their seeds.
function LearningCharts({ runs, groups }: { runs: SavedRun[]; groups: SavedRun[][] }) {
  const trained = runs.filter((run) => (run.steps?.length ?? 0) >= kMinCurveSteps).slice(0, kColours);
  const perStep = { runs: trained.map((run) => run.status), histories: trained, smoothing: kSmoothing, onlyVarying: true };
  // The curves of a single trained run would repeat its charts per step.
  const byProgress = (runs.length > 1 || trained.length === 0) && runs.some((run) => run.evaluations.length > 1);
  return (
    <>
      {byProgress && (
        <>
          <h3>Learning curves</h3>
          {groups.length < runs.length && <p class="soft">A line is the mean of runs that differ only in their seeds. Faint lines are the single runs.</p>}
          <div class="charts large">
            <GroupChart title="Mean reward" groups={groups} value={(point) => point.reward} />
            <GroupChart title="Fraction correct" groups={groups} axis={kFractionAxis} value={(point) => Number(point.outcome === "correct")} />
          </div>
        </>
      )}
      {trained.length > 0 && (
        <>
          <h3>Training batches, by step</h3>
          <p class="soft">A batch has only some of the tasks, so these curves also vary with the tasks. Solid lines are smoothed, and the figures below them are not.</p>
          <Charts {...perStep} metrics={kKernelMetrics} />
          <details>
            <summary>Loss, KL, entropy and other diagnostics</summary>
            <Charts {...perStep} metrics={kOptimizerMetrics} />
          </details>
        </>
      )}
      <TaskCharts groups={groups} />
    </>
  );
}

function RunCharts({ run }: { run: SavedRun }) {
  const outcomes = kOutcomes
    .map(({ name, of, series }): Line => ({ name, series, tone: "main", values: curveOf(run.evaluations.map((point) => Number(of.includes(point.outcome)))) }))
    .filter(({ values }) => values.some(Boolean));
  const utilization = utilizationOf(run.best).sort((a, b) => b.memory - a.memory);
  return (
    <>
      <ImprovementCharts rows={run.best} />
      {outcomes.some(({ values }) => varies([values])) && <Chart title="Outcomes" unit="by % of evaluations" perStep axis={kFractionAxis} x={kProgress} lines={outcomes} tellX={progressText} tell={percent} />}
      {utilization.length > 0 && (
        <Table
          caption={`Roofline utilization of the best kernels of run ${run.status.run}, as screened on their slowest cases`}
          columns={[
            { head: "Task", cell: ({ task }) => task },
            { head: "Memory bandwidth (minimum traffic)", cell: ({ memory }) => <Progress done={memory} all={1} name="Memory bandwidth" /> },
            { head: "Tensor-core throughput", cell: ({ compute }) => (compute > 0 ? <Progress done={compute} all={1} name="Tensor cores" /> : "–") },
          ]}
          rows={utilization}
          keyOf={({ task }) => task}
          empty=""
        />
      )}
    </>
  );
}

// A placeholder's `data-charts` is "validation", "all" or the index of a run. Its `data-examples` is the index of a run, and its
// `data-repetitions` lists the indices of each group of runs.
function contentOf({ charts, examples, repetitions = "[]" }: DOMStringMap, runs: SavedRun[]) {
  if (examples !== undefined) return <Examples run={runs[Number(examples)]!} named={runs.length > 1} />;
  if (charts === "all") return <LearningCharts runs={runs} groups={(JSON.parse(repetitions) as number[][]).map((group) => group.map((index) => runs[index]!))} />;
  if (charts !== "validation") return <RunCharts run={runs[Number(charts)]!} />;
  const validated = runs.filter((run) => run.validations?.length).slice(0, kColours);
  return <ValidationCharts runs={validated.map((run) => run.status)} histories={validated} />;
}

// `summary` is what the file shows without scripts.
export function ReportSummary({ runs, summary }: { runs: SavedRun[]; summary: Element }) {
  useEffect(() => {
    const placeholders = [...summary.querySelectorAll<HTMLElement>("[data-charts], [data-examples]")];
    for (const placeholder of placeholders) {
      placeholder.replaceChildren();
      render(contentOf(placeholder.dataset, runs), placeholder);
    }
    return () => placeholders.forEach((placeholder) => render(null, placeholder));
  }, [runs, summary]);
  return (
    <Page title="Report">
      <div ref={(place) => place?.append(summary)} />
    </Page>
  );
}
