// The columns of a table of scores. The coordinator computes all figures.
import type { ScoreFigure, ScoreRow } from "./records";

export interface ScoreColumn {
  name: string;
  isSpeedup: boolean;
  figureOf: (row: ScoreRow) => ScoreFigure | null | undefined;
}

// Returns a column for each figure that some row has. Rows differ in their values of k.
export function scoreColumns(rows: ScoreRow[]): ScoreColumn[] {
  const family = (prefix: string, figures: (row: ScoreRow) => ScoreFigure[]) =>
    [...new Set(rows.flatMap(figures).map(({ at }) => at ?? 0))]
      .sort((a, b) => a - b)
      .map((at): ScoreColumn => ({ name: prefix + at, isSpeedup: false, figureOf: (row) => figures(row).find((figure) => figure.at === at) }));
  const columns: ScoreColumn[] = [
    { name: "Compiled", isSpeedup: false, figureOf: (row) => row.compiled },
    ...family("pass@", (row) => row.pass_at_k),
    ...family("fast_", (row) => row.fast_p),
    { name: "Speed-up over eager", isSpeedup: true, figureOf: (row) => row.eager_speedup },
    { name: "Speed-up over torch.compile", isSpeedup: true, figureOf: (row) => row.compile_speedup },
    { name: "Speed-up over the faster of both", isSpeedup: true, figureOf: (row) => row.faster_speedup ?? null },
  ];
  return columns.filter(({ figureOf }) => rows.some(figureOf));
}

// Returns the row with only its smallest and largest k, so that scores with different sample counts fit into one table.
export const withOuterKs = (row: ScoreRow): ScoreRow => ({
  ...row,
  pass_at_k: row.pass_at_k.filter((_, index) => index === 0 || index === row.pass_at_k.length - 1),
});
