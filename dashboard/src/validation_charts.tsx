// The scores of runs on their held-out tasks. The live dashboard and the report share these charts.
import { Chart, type Line } from "./chart";
import { count } from "./format";
import { type Column, Table } from "./parts";
import type { TrainingHistory } from "./record_parts";
import type { RunStatus, ValidationRound } from "./records";
import { readingOf, type ValidationMetric, validationMetrics, validationSeries } from "./validation";

// Draws nothing if no run has a complete round.
export function ValidationCharts({ runs, histories }: { runs: RunStatus[]; histories: (TrainingHistory | undefined)[] }) {
  const { steps, charts } = validationSeries(histories.map((history) => history?.validations ?? []));
  if (steps.length === 0) return null;
  const hasIntervals = charts.some(({ series }) => series.some((one) => one?.intervals.some(Boolean)));
  return (
    <div class="validation">
      <p class="footnote">
        Scores on unseen tasks, by training step. {hasIntervals && "Error bars are 95 % confidence intervals. "}
        Speed-ups are geometric means, and the dashed line is the baseline.
      </p>
      <div class="charts">
        {charts.map(({ metric, series }) => {
          const lines = runs.flatMap(({ run }, index): Line[] => {
            const found = series[index];
            return found ? [{ name: `run ${run}`, ...found, tone: "main", series: index }] : [];
          });
          const tellX = (step: number) => `step ${count(step)}`;
          return lines.length > 0 && <Chart key={metric.member} title={metric.title} unit={metric.unit} perStep discrete axis={metric.axis} x={steps} lines={lines} tellX={tellX} tell={metric.format} />;
        })}
      </div>
    </div>
  );
}

function columnOf(metric: ValidationMetric): Column<ValidationRound> {
  const cell = (round: ValidationRound) => {
    const reading = readingOf(round, metric);
    if (!reading) return "–";
    const { value, interval } = reading;
    return (
      <>
        {metric.format(value)}
        {interval && <small class="below">{interval.every(Number.isFinite) ? interval.map(metric.format).join(" to ") : "no interval"}</small>}
      </>
    );
  };
  return { head: metric.unit ? `${metric.title} (${metric.unit})` : metric.title, number: true, shown: (round) => readingOf(round, metric), cell };
}

export function ValidationTable({ run, rounds }: { run: RunStatus; rounds: ValidationRound[] }) {
  const running = run.validation?.running;
  const isBest = (round: ValidationRound) => round.number === rounds.at(-1)?.best_round;
  return (
    <>
      <Table
        caption="Validation rounds, newest first"
        columns={[
          { head: "Step", number: true, cell: (round) => count(round.version.step) },
          ...validationMetrics(rounds).map(columnOf),
          { head: "Evaluations", number: true, cell: (round) => count(round.evaluations) },
          { head: "Masked", number: true, cell: (round) => count(round.masked_evaluations) },
          { head: "Checkpoint", cell: (round) => (isBest(round) ? "best" : "") },
        ]}
        rows={[...rounds].reverse()}
        keyOf={(round) => round.number}
        marked={isBest}
        empty="No round is complete."
      />
      {running && (
        <p class="soft">
          Validating step {count(running.version.step)}: {count(running.finished_episodes)} of {count(running.episodes)} episodes.
        </p>
      )}
    </>
  );
}
