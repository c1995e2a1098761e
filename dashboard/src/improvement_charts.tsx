// The progress of a run that continues from its archive. The live dashboard and the report share these charts.
import { Chart } from "./chart";
import { compact, count } from "./format";
import { baselineTime, bestTimeCurve } from "./improvements";
import type { BestRow } from "./records";

const kMaxCharts = 12;

// It returns the address of a task's evaluation with this number, if that is known.
type LinkToEvaluation = (task: string, number: number) => string | undefined;

function StepLinks({ row, linkTo }: { row: BestRow; linkTo: LinkToEvaluation }) {
  const links = row.improvements.flatMap(({ evaluations, confirmed_us: time }) => {
    const href = time ? linkTo(row.task, evaluations) : undefined;
    return time && href ? [<a key={evaluations} href={href}>{`${compact(time)} µs`}</a>] : [];
  });
  if (links.length === 0) return null;
  return (
    <p class="soft">
      Kernels of {row.task}: {links.flatMap((link, index) => (index > 0 ? [", ", link] : [link]))}
    </p>
  );
}

// Draws nothing unless a task has a confirmed step to its best kernel. A report has no pages to link to.
export function ImprovementCharts({ rows, linkTo }: { rows: BestRow[]; linkTo?: LinkToEvaluation }) {
  const curves = rows.map((row) => ({ row, task: row.task, ...bestTimeCurve(row) })).filter(({ x }) => x.length > 0);
  if (curves.length === 0) return null;
  return (
    <>
      <h3>Best confirmed time</h3>
      <p class="soft">
        Each step is a kernel that was timed again from scratch after the run.
        {curves.length > kMaxCharts && ` The first ${kMaxCharts} of ${count(curves.length)} tasks are shown.`}
      </p>
      <div class="charts large">
        {curves.slice(0, kMaxCharts).map(({ row, task, x, values }) => (
          <Chart
            key={task}
            title={task}
            unit="µs, by evaluations"
            perStep
            axis={{ bounds: [0, Infinity], includes: [0] }}
            x={x}
            lines={[
              { name: "best confirmed time", values, tone: "main", series: 0 },
              { name: "eager PyTorch", values: new Array<number | null>(x.length).fill(baselineTime(row)), tone: "second", series: 7 },
            ]}
            tellX={(number) => `evaluation ${count(number)}`}
            tell={(time) => `${compact(time)} µs`}
          />
        ))}
      </div>
      {linkTo && curves.slice(0, kMaxCharts).map(({ row }) => <StepLinks key={row.task} row={row} linkTo={linkTo} />)}
    </>
  );
}
