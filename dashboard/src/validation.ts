// The validation rounds of runs as chart series.
import { compact, speedup } from "./format";
import type { ValidationRound } from "./records";
import { alignSteps, asPercentage, inPercent, type Metric, seriesOf } from "./training";

// fast_p is named after its threshold, unless the rounds have different ones.
export function fastName(rounds: ValidationRound[]) {
  const thresholds = [...new Set(rounds.map((round) => round.fast_threshold))];
  return `fast_${thresholds.length === 1 ? thresholds[0] : "p"}`;
}

// Returns the validated steps, and for each metric one series per run. A fully masked round is a gap.
export function validationSeries(runs: ValidationRound[][]) {
  const metrics: Metric<ValidationRound>[] = [
    { title: "Validation reward", unit: "mean per turn", read: (round) => round.mean_reward, format: compact },
    { title: "Validation correct rate", unit: "% of turns", read: (round) => inPercent(round.correct_rate), ...asPercentage },
    { title: `Validation ${fastName(runs.flat())}`, unit: "% of turns", read: (round) => inPercent(round.fast_p), ...asPercentage },
    { title: "Validation speed-up", unit: "geometric mean", read: (round) => round.speedup || null, format: speedup },
  ];
  const scored = runs.map((rounds) => rounds.filter((round) => round.evaluations > 0).map((round) => ({ ...round, step: round.version.step })));
  const { steps, reports } = alignSteps(scored);
  return { steps, charts: metrics.map((metric) => ({ metric, series: reports.map((rounds) => seriesOf(metric, rounds)) })) };
}
