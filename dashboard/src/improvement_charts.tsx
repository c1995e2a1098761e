// The progress of a run that continues from its archive. The live dashboard and the report share these charts.
import { Chart } from "./chart";
import { compact, count } from "./format";
import { bestTimeCurve } from "./improvements";
import type { BestRow } from "./records";

const kMaxCharts = 12;

// Draws nothing unless a task has a confirmed step to its best kernel.
export function ImprovementCharts({ rows }: { rows: BestRow[] }) {
  const curves = rows.map((row) => ({ task: row.task, ...bestTimeCurve(row) })).filter(({ x }) => x.length > 0);
  if (curves.length === 0) return null;
  return (
    <>
      <h3>Best confirmed time</h3>
      <p class="soft">
        Each step is a kernel that was timed again from scratch after the run.
        {curves.length > kMaxCharts && ` The first ${kMaxCharts} of ${count(curves.length)} tasks are shown.`}
      </p>
      <div class="charts large">
        {curves.slice(0, kMaxCharts).map(({ task, x, values }) => (
          <Chart
            key={task}
            title={task}
            unit="µs, by evaluations"
            perStep
            axis={{ bounds: [0, Infinity], includes: [0] }}
            x={x}
            lines={[{ name: "best confirmed time", values, tone: "main" }]}
            tellX={(number) => `evaluation ${count(number)}`}
            tell={(time) => `${compact(time)} µs`}
          />
        ))}
      </div>
    </>
  );
}
