// The scores of runs on their held-out tasks.
import { Chart, type Line } from "./chart";
import { count, fixed, percent, speedup } from "./format";
import { Table } from "./parts";
import type { RunStatus, TrainingHistory, ValidationRound } from "./records";
import { fastName, validationSeries } from "./validation";

// Draws nothing if no run has a complete round.
export function ValidationCharts({ runs, histories }: { runs: RunStatus[]; histories: (TrainingHistory | undefined)[] }) {
  const { steps, charts } = validationSeries(histories.map((history) => history?.validations ?? []));
  if (steps.length === 0) return null;
  return (
    <div class="charts">
      {charts.map(({ metric, series }) => {
        const lines = runs.flatMap(({ run }, index): Line[] => {
          const values = series[index];
          return values ? [{ name: `run ${run}`, values, tone: "main", series: index }] : [];
        });
        const tellX = (step: number) => `step ${count(step)}`;
        return lines.length > 0 && <Chart key={metric.title} title={metric.title} unit={metric.unit} perStep bounds={metric.bounds} x={steps} lines={lines} tellX={tellX} tell={metric.format} />;
      })}
    </div>
  );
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
          { head: "Correct", number: true, cell: (round) => percent(round.evaluations ? round.correct_rate : null) },
          { head: fastName(rounds), number: true, cell: (round) => percent(round.evaluations ? round.fast_p : null) },
          { head: "Speed-up", number: true, cell: (round) => speedup(round.speedup) },
          { head: "Reward", number: true, cell: (round) => fixed(round.evaluations ? round.mean_reward : null, 3) },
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
