// pass@k, fast_p and speed-ups, for runs and for the results of `warpsmith score`.
import { useAnswers } from "./api";
import { count, percentage, ratioInterval, speedup } from "./format";
import { type Column, ProblemNote, Table } from "./parts";
import type { RunStatus, ScoreFigure, ScoreRow } from "./records";
import { scoreColumns } from "./scores";

const rate = (value: number | null) => percentage(value === null ? null : 100 * value);

// The interval of a speed-up is unbounded if only one problem was timed.
function intervalOf({ low, high }: ScoreFigure, isSpeedup: boolean) {
  if (high === null) return "no interval";
  return isSpeedup ? ratioInterval(low, high) : `${rate(low)} to ${rate(high)}`;
}

export function Estimate({ figure, isSpeedup }: { figure: ScoreFigure; isSpeedup: boolean }) {
  return (
    <>
      {isSpeedup ? speedup(figure.value) : `${rate(figure.value)} %`}
      <small class="below">{intervalOf(figure, isSpeedup)}</small>
    </>
  );
}

export function figureColumns<Row>(rows: Row[], scoresOf: (row: Row) => ScoreRow): Column<Row>[] {
  return scoreColumns(rows.map(scoresOf)).map(({ name, isSpeedup, figureOf }) => ({
    head: name,
    number: true,
    cell: (row) => {
      const figure = figureOf(scoresOf(row));
      return figure ? <Estimate figure={figure} isSpeedup={isSpeedup} /> : "–";
    },
  }));
}

export const kFigureNote =
  "fast_p is the share of samples that are correct and more than p times as fast as eager PyTorch. " +
  "Speed-ups are geometric means over correct samples. Ranges are 95 % confidence intervals.";

// The first row covers all problems, and any others one level each. `sample` says what counts as a sample.
export function ScoreTable({ rows, sample }: { rows: [ScoreRow, ...ScoreRow[]]; sample: string }) {
  const [{ samples, fewest_samples: fewest, pass_at_k: passAtK }] = rows;
  const columns: Column<ScoreRow>[] = [
    { head: "Level", cell: ({ level }) => level || "all", shown: ({ level }) => level },
    { head: "Scored problems", number: true, cell: ({ scored }) => count(scored) },
    { head: "Samples", number: true, cell: (row) => count(row.samples) },
    ...figureColumns(rows, (row) => row),
  ];
  return (
    <div>
      <Table caption="Scores" columns={columns} rows={samples > 0 ? rows : []} keyOf={({ level }) => level} empty="There is no sample to score." />
      {samples > 0 && (
        <p class="footnote">
          {sample} {kFigureNote}
          {passAtK.some(({ at }) => (at ?? 0) > fewest) && ` For k above ${count(fewest)}, some problems have fewer than k samples and use all of them.`}
        </p>
      )}
    </div>
  );
}

// Scoring reads the whole run, so `final` scores are fetched once. The caller gives this component a new key when they become final.
export function RunScores({ run, final }: { run: RunStatus; final: boolean }) {
  const path = `v1/runs/${run.run}/scores`;
  const { answers, problem } = useAnswers<ScoreRow>([path], () => final);
  const row = answers.get(path);
  if (problem) return <ProblemNote problem={problem} />;
  const policies = run.version.step > 0 ? " The samples span all training steps, not only the newest weights." : "";
  return row ? <ScoreTable rows={[row]} sample={`A sample is an episode, scored by its best turn with screened timings.${policies}`} /> : null;
}
