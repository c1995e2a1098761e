// The report that `warpsmith score` writes. The command computes all figures.
import { kFractionAxis } from "../axis";
import { Chart, type Line } from "../chart";
import { count, figure, percent, words } from "../format";
import { type Column, Figures, Page, Table } from "../parts";
import type { Interval, SavedScore, ScoreLevel } from "../saved";
import { Estimate } from "../score_table";

type Row = [name: string, level: ScoreLevel];

const kMaxCharts = 6;

function estimateOf(value: number | null | undefined, interval: Interval | undefined, isSpeedup = false) {
  return value == null || !interval ? "–" : <Estimate figure={{ at: 0, value, low: interval[0], high: interval[1] }} isSpeedup={isSpeedup} />;
}

function Correctness({ score, rows }: { score: SavedScore; rows: Row[] }) {
  const counts = (["problems", "scored", "answers", "compiled", "correct"] as const).map(
    (name): Column<Row> => ({ head: name[0]!.toUpperCase() + name.slice(1), number: true, cell: ([, level]) => count(level[name]) }),
  );
  const passAtK = Object.keys(score.pass_at_k).map(
    (k): Column<Row> => ({ head: `pass@${k}`, number: true, cell: ([, level]) => estimateOf(level.pass_at_k[k], level.intervals.pass_at_k[k]) }),
  );
  const columns: Column<Row>[] = [
    { head: "Level", cell: ([name]) => name },
    ...counts,
    ...passAtK,
    { head: "Tokens", number: true, shown: ([, level]) => level.tokens, cell: ([, level]) => count(level.tokens) },
    { head: "Cost", number: true, shown: ([, level]) => level.cost, cell: ([, level]) => figure(level.cost) },
  ];
  return <Table caption="Correctness" columns={columns} rows={rows} keyOf={([name]) => name} empty="" />;
}

function Speed({ baseline, rows }: { baseline: string; rows: Row[] }) {
  const speedOf = ([, level]: Row) => level.against[baseline]!;
  const thresholds = Object.keys(speedOf(rows[0]!).fast_p).sort((a, b) => Number(a) - Number(b));
  const columns: Column<Row>[] = [
    { head: "Level", cell: ([name]) => name },
    ...thresholds.map((p): Column<Row> => ({ head: `fast_${p}`, number: true, cell: (row) => estimateOf(speedOf(row).fast_p[p], speedOf(row).intervals.fast_p[p]) })),
    { head: "Geometric mean", number: true, cell: (row) => estimateOf(speedOf(row).geometric_mean, speedOf(row).intervals.geometric_mean, true) },
  ];
  return <Table caption={`Speed against ${baseline}`} columns={columns} rows={rows} keyOf={([name]) => name} empty="" />;
}

function Curves({ row: [name, level] }: { row: Row }) {
  const curves = Object.entries(level.against).filter(([, { curve }]) => curve.length > 0);
  if (curves.length === 0) return null;
  const lines = curves.map(([baseline, { curve }], series): Line => ({ name: baseline, tone: "main", series, values: curve.map(([, share]) => share) }));
  const x = curves[0]![1].curve.map(([p]) => p);
  return <Chart title={`fast_p of ${name}`} unit="by speed-up p" perStep realX axis={kFractionAxis} x={x} lines={lines} tellX={(p) => `p = ${p}`} tell={percent} />;
}

function failuresFirst(results: SavedScore["results"]) {
  const rank = ({ outcome }: (typeof results)[number]) => (outcome === "correct" ? "~" : outcome);
  return [...results].sort((a, b) => Number(rank(a) > rank(b)) - Number(rank(a) < rank(b)));
}

export function ScoreReport({ score }: { score: SavedScore }) {
  const levels = Object.entries(score.levels);
  const rows: Row[] = levels.length > 1 ? [["all levels", score], ...levels] : levels;
  const baselines = Object.keys(score.against);
  const numbered = <T,>(items: T[]) => items.map((item, key) => ({ ...item, key }));
  return (
    <Page title={`Score of ${score.name}`}>
      <p>{score.device_name} · {score.protocols && `protocol: ${score.protocols.join(" and ")} · `}{score.dtype && `cast to ${score.dtype} · `}{score.tolerance && `tolerance: ${score.tolerance.text} · `}ranges are 95 % confidence intervals</p>
      <Figures
        of={[
          ["Scored problems", `${count(score.scored)} of ${count(score.problems)}`],
          ["Unusable problems", count(score.unusable)],
          ["Missing answers", count(score.missing)],
          ["Infrastructure failures", count(score.infrastructure_failures)],
        ]}
      />
      <ul>
        {score.warnings.map((warning) => (
          <li key={warning}>{warning}</li>
        ))}
      </ul>
      <Correctness score={score} rows={rows} />
      {baselines.map((baseline) => (
        <Speed key={baseline} baseline={baseline} rows={rows} />
      ))}
      <h2>fast_p curves</h2>
      <p class="soft">fast_p is the share of answers that are correct and more than p times as fast as the baseline.</p>
      <div class="charts large">
        {rows.slice(0, kMaxCharts).map((row) => (
          <Curves key={row[0]} row={row} />
        ))}
      </div>
      <Table
        caption="Answers"
        columns={[
          { head: "Problem", wraps: true, cell: ({ problem }) => problem },
          { head: "Source", wraps: true, cell: ({ source }) => source.split("/").slice(-2).join("/") },
          { head: "Outcome", cell: ({ outcome }) => words(outcome) },
          ...baselines.map((baseline) => ({ head: `× ${baseline}`, number: true, cell: ({ speedups }: SavedScore["results"][number]) => figure(speedups[baseline], 3) })),
          { head: "Message", wraps: true, shown: ({ message }) => message, cell: ({ message }) => message },
        ]}
        rows={numbered(failuresFirst(score.results))}
        keyOf={({ key }) => key}
        empty="No answer has a verdict."
      />
      <Table
        caption="Not scored"
        columns={[
          { head: "Kind", cell: ({ kind }) => kind },
          { head: "Problem", wraps: true, cell: ({ problem }) => problem },
          { head: "Source", wraps: true, cell: ({ source }) => source },
          { head: "Reason", wraps: true, cell: ({ why }) => why },
        ]}
        rows={numbered(score.unscored.filter(({ kind }) => kind !== "missing"))}
        keyOf={({ key }) => key}
        empty="Every answer was scored."
      />
    </Page>
  );
}
