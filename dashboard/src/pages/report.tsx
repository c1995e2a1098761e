// The first page of a report. The file holds its text and tables, and this page draws the charts into their placeholders.
import { render } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { type Bounds, kFractionBounds } from "../axis";
import { Chart, type Line } from "../chart";
import { kMaxCompared } from "../chart_options";
import { count, fixed, percent } from "../format";
import { kOutcomes } from "../learning";
import { Page, Progress, Search, Table } from "../parts";
import type { EvaluationPoint } from "../records";
import { curveOf, kProgress, meanCurve, repetitionsOf, tasksByEvaluations, utilizationOf } from "../report_curves";
import type { SavedRun } from "../saved";
import { matches } from "../search";
import { Charts } from "../training_charts";
import { ValidationCharts } from "../validation_charts";

const kColours = kMaxCompared + 1;
const kTaskCharts = 12;
const kSmoothing = 0.6;

const progressText = (x: number) => `at ${fixed(x, 0)} %`;

// Draws one line for each group of runs, and a faint line for each run of a larger group.
function GroupChart(props: { title: string; groups: SavedRun[][]; task?: string; bounds?: Bounds; value: (point: EvaluationPoint) => number | null }) {
  const { title, groups, task, bounds, value } = props;
  const lines = groups.flatMap((runs, index): Line[] => {
    const series = index % kColours;
    const curves = runs.map(({ evaluations }) =>
      curveOf(evaluations.filter((point) => point.outcome !== "infrastructure" && (task ?? point.task) === point.task).map(value)),
    );
    const name = `${runs[0]!.status.policy} (${runs.length > 1 ? "runs" : "run"} ${runs.map(({ status }) => status.run).join(", ")})`;
    const faint = curves.map((values): Line => ({ name, values, tone: "faint", series }));
    return [...(runs.length > 1 ? faint : []), { name, values: meanCurve(curves), tone: "main", series }];
  });
  return <Chart title={title} unit="by % of evaluations" perStep bounds={bounds} x={kProgress} lines={lines} tellX={progressText} tell={(y) => fixed(y, 2)} />;
}

function TaskCharts({ groups }: { groups: SavedRun[][] }) {
  const [filter, setFilter] = useState("");
  const tasks = useMemo(() => tasksByEvaluations(groups.flat().map((run) => run.evaluations)), [groups]);
  const matching = tasks.filter((task) => matches(filter, [task]));
  if (tasks.length === 0) return null;
  return (
    <>
      <h2>Mean reward by task</h2>
      {tasks.length > kTaskCharts && (
        <Search label="Find a task" onChange={setFilter}>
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

function LearningCharts({ runs }: { runs: SavedRun[] }) {
  const groups = repetitionsOf(runs);
  const trained = runs.filter((run) => run.steps?.length).slice(0, kColours);
  const validated = runs.filter((run) => run.validations?.length).slice(0, kColours);
  return (
    <>
      {validated.length > 0 && (
        <>
          <h2>Validation</h2>
          <ValidationCharts runs={validated.map((run) => run.status)} histories={validated} />
        </>
      )}
      <h2>Learning curves</h2>
      <p class="soft">A line is the mean of runs that differ only in their seeds. Faint lines are the single runs.</p>
      <div class="charts large">
        <GroupChart title="Mean reward" groups={groups} value={(point) => point.reward} />
        <GroupChart title="Fraction correct" groups={groups} bounds={kFractionBounds} value={(point) => Number(point.outcome === "correct")} />
      </div>
      <TaskCharts groups={groups} />
      {trained.length > 0 && (
        <>
          <h2>Training</h2>
          <Charts runs={trained.map((run) => run.status)} histories={trained} smoothing={kSmoothing} />
        </>
      )}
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
      {outcomes.length > 0 && <Chart title="Outcomes" unit="by % of evaluations" perStep bounds={kFractionBounds} x={kProgress} lines={outcomes} tellX={progressText} tell={percent} />}
      {utilization.length > 0 && (
        <Table
          caption={`Roofline utilization of the best kernels of run ${run.status.run}`}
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

// `summary` is what the file shows without scripts. A placeholder's `data-charts` is "all" or the index of a run.
export function ReportSummary({ runs, summary }: { runs: SavedRun[]; summary: Element }) {
  useEffect(() => {
    const placeholders = [...summary.querySelectorAll<HTMLElement>("[data-charts]")];
    for (const placeholder of placeholders) {
      const run = runs[Number(placeholder.dataset["charts"])];
      placeholder.replaceChildren();
      render(run ? <RunCharts run={run} /> : <LearningCharts runs={runs} />, placeholder);
    }
    return () => placeholders.forEach((placeholder) => render(null, placeholder));
  }, [runs, summary]);
  return (
    <Page title="Report">
      <div ref={(place) => place?.append(summary)} />
    </Page>
  );
}
