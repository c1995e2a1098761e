// The learner's step reports as chart series.
import { kPercentBounds, kRateAxis, kSpeedupAxis, type ValueAxis } from "./axis";
import { compact, percentage, speedup } from "./format";
import type { GroupMoments, RolloutSlice, StepReport } from "./records";

export type Values = (number | null)[];

export interface Metric {
  title: string;
  unit: string;
  read: (report: StepReport) => number | null | undefined;
  format: (value: number) => string;
  axis?: ValueAxis;
  // A learner that does not measure this metric reports 0 at every step.
  optional?: boolean;
}

export const asPercentage = { format: (value: number) => `${percentage(value)} %`, axis: kRateAxis };
export const inPercent = (fraction: number | null) => (fraction === null ? null : 100 * fraction);
const throughput = ({ tokens, seconds }: StepReport) => (tokens && seconds ? tokens / seconds : 0);

type Read = Metric["read"];

// A step reports 0 for a figure that it did not measure, and these rules turn that 0 into a gap. Without a forward pass of the
// policy, as in a frozen run or a critic's warm-up, both the loss and the entropy are exactly 0.
const ifRewarded = (read: Read): Read => (report) => (report.rewarded_turns === 0 ? null : read(report));
const ifTrained = (read: Read): Read => (report) => (report.turns === 0 ? null : read(report));
const ifPolicyRan = (read: Read): Read => (report) => (report.entropy === 0 && report.loss === 0 ? null : read(report));

const meanOfGroups = (moments: GroupMoments | undefined) => (moments?.groups && moments.sum !== null ? moments.sum / moments.groups : null);

// These metrics describe the kernels. The others describe the optimizer and the sampler.
export const kKernelMetrics: Metric[] = [
  { title: "Reward", unit: "mean per turn", read: ifRewarded((report) => report.mean_reward), format: compact },
  { title: "Correct rate", unit: "% of turns", read: ifRewarded((report) => inPercent(report.pass_rate)), ...asPercentage },
  // Easy tasks rest, so later steps have harder ones. The coordinator standardizes each step to the run's whole task mix.
  { title: "Mix-adjusted reward", unit: "as if all tasks were drawn", read: ({ rollouts }) => meanOfGroups(rollouts?.standardized.reward), format: compact },
  { title: "Mix-adjusted correctness", unit: "%, as if all tasks were drawn", read: ({ rollouts }) => inPercent(meanOfGroups(rollouts?.standardized.correct)), ...asPercentage },
  // A batch without a correct kernel reports a speed-up of 0, which is no measurement.
  { title: "Speed-up", unit: "screened, arithmetic mean if correct", read: (report) => report.mean_speedup || null, format: speedup, axis: kSpeedupAxis },
];

export const kOptimizerMetrics: Metric[] = [
  { title: "Loss", unit: "", read: ifPolicyRan((report) => report.loss), format: compact },
  { title: "Held-out loss", unit: "nats per token", read: (report) => report.held_out_loss || null, format: compact },
  { title: "Approximate KL", unit: "nats per token", read: ifPolicyRan((report) => report.approx_kl), format: compact, optional: true },
  { title: "KL from reference", unit: "nats per token", read: ifPolicyRan((report) => report.reference_kl), format: compact, optional: true },
  { title: "Entropy", unit: "nats per token", read: ifPolicyRan((report) => report.entropy), format: compact },
  { title: "Reply length", unit: "mean tokens", read: (report) => report.mean_reply_tokens, format: compact, optional: true },
  { title: "Staleness", unit: "mean steps", read: (report) => report.mean_staleness, format: compact },
  { title: "Largest staleness", unit: "steps", read: (report) => report.max_staleness, format: compact, optional: true },
  { title: "Gradient norm", unit: "before clipping", read: ifTrained((report) => report.gradient_norm), format: compact, optional: true },
  { title: "Sampler gap", unit: "mean |Δ log-probability|", read: ifTrained((report) => report.sampler_gap), format: compact, optional: true },
  // A healthy clip fraction is a few percent, which a full axis would hide.
  { title: "Clip fraction", unit: "% of tokens", read: ifPolicyRan((report) => inPercent(report.clip_fraction)), ...asPercentage, axis: { bounds: kPercentBounds, includes: [0] }, optional: true },
  { title: "Training throughput", unit: "tokens per second", read: ifTrained(throughput), format: compact, optional: true },
  { title: "Value loss", unit: "critic", read: ifTrained((report) => report.value_loss), format: compact, optional: true },
  { title: "Explained variance", unit: "critic", read: ifTrained((report) => report.explained_variance), format: compact, axis: { bounds: [-Infinity, 1] }, optional: true },
];

const rolloutShare = (title: string, unit: string, read: (slice: RolloutSlice) => number | null): Metric =>
  ({ title, unit, read: ({ rollouts }) => rollouts && inPercent(read(rollouts.all)), ...asPercentage, optional: true });

const kRolloutMetrics: Metric[] = [
  rolloutShare("Cheats", "% of turns", (slice) => slice.cheats),
  rolloutShare("Truncated replies", "% of turns", (slice) => slice.cut_off),
  rolloutShare("Groups without a gradient", "% of groups", (slice) => slice.groups_without_gradient),
];

// The coordinator measures these over the 10 steps that end with the report's.
const busyShare = (title: string, share: "servers_busy" | "evaluators_busy" | "trainer_busy"): Metric =>
  ({ title, unit: "% of capacity, last 10 steps", read: (report) => inPercent(report.throughput?.[share] ?? null), ...asPercentage });

const kThroughputMetrics: Metric[] = [
  { title: "Finished episodes", unit: "per second, last 10 steps", read: (report) => report.throughput?.episodes_per_s, format: compact },
  { title: "Sampled tokens", unit: "per second, last 10 steps", read: (report) => report.throughput?.tokens_per_s, format: compact, optional: true },
  busyShare("Model servers busy", "servers_busy"),
  busyShare("Evaluators busy", "evaluators_busy"),
  busyShare("Trainer busy", "trainer_busy"),
];

export const kMetrics = [...kKernelMetrics, ...kRolloutMetrics, ...kOptimizerMetrics, ...kThroughputMetrics];

// Returns the reports that led to the newest weights. A restarted learner repeats step numbers, and each repeated step
// replaces the earlier reports from that step on.
export function currentLineage<Report extends { step: number }>(reports: Report[]): Report[] {
  const lineage: Report[] = [];
  for (const report of reports) {
    while (lineage.length > 0 && lineage.at(-1)!.step >= report.step) lineage.pop();
    lineage.push(report);
  }
  return lineage;
}

// Returns the sorted union of the runs' step numbers, and each run's reports at those steps.
export function alignSteps<Report extends { step: number }>(runs: Report[][]): { steps: number[]; reports: (Report | undefined)[][] } {
  const byStep = runs.map((reports) => new Map(currentLineage(reports).map((report) => [report.step, report])));
  const steps = [...new Set(byStep.flatMap((run) => [...run.keys()]))].sort((a, b) => a - b);
  return { steps, reports: byStep.map((run) => steps.map((step) => run.get(step))) };
}

// Returns undefined if the run did not measure the metric at any step.
export function seriesOf(metric: Metric, reports: (StepReport | undefined)[]): Values | undefined {
  const values = reports.map((report) => (report && metric.read(report)) ?? null);
  return values.some((value) => value !== null && (value !== 0 || !metric.optional)) ? values : undefined;
}

// Returns whether a chart of the series would show more than one value.
export const varies = (series: Values[]) => new Set(series.flat().filter((value) => value !== null)).size > 1;

// Returns the exponential moving average with bias correction, as TensorBoard draws it. `weight` is in [0, 1), and 0
// leaves the values unchanged. Gaps stay gaps.
export function smooth(values: Values, weight: number): Values {
  let sum = 0;
  let total = 0;
  return values.map((value) => {
    if (value === null) return null;
    sum = weight * sum + value;
    total = weight * total + 1;
    return sum / total;
  });
}
