// The curves of a report's summary, which compare runs of different lengths.
import type { BestRow, EvaluationPoint } from "./records";

const kParts = 12;

// The x value of each point of a curve is the middle of its part, in percent of the evaluations.
export const kProgress = Array.from({ length: kParts }, (_, part) => ((part + 0.5) * 100) / kParts);

export type Curve = (number | null)[];

function meanOf(values: (number | null | undefined)[]): number | null {
  const known = values.filter((value) => typeof value === "number");
  return known.length > 0 ? known.reduce((sum, value) => sum + value, 0) / known.length : null;
}

// Returns the means of equal parts of `values`. A part without a value is null.
export function curveOf(values: (number | null)[]): Curve {
  const start = (part: number) => Math.round((part * values.length) / kParts);
  return kProgress.map((_, part) => meanOf(values.slice(start(part), start(part + 1))));
}

export const meanCurve = (curves: Curve[]): Curve => kProgress.map((_, part) => meanOf(curves.map((curve) => curve[part])));

const kMinVisits = 4;

// Returns the tasks that have a learning curve, the most evaluated first. The samples of one group share their weights,
// so a task has a curve only if some run returned to it several times. Release 0.1 numbers no groups, so steps count too.
export function tasksWithCurves(runs: Pick<EvaluationPoint, "task" | "group" | "step">[][]): string[] {
  const counts = new Map<string, number>();
  const revisited = new Set<string>();
  for (const points of runs) {
    const visits = new Map<string, Set<number>>();
    const numbered = points.some(({ group }) => group > 0);
    for (const { task, group, step } of points) {
      counts.set(task, (counts.get(task) ?? 0) + 1);
      if (!visits.has(task)) visits.set(task, new Set());
      if (visits.get(task)!.add(numbered ? group : step).size >= kMinVisits) revisited.add(task);
    }
  }
  return [...revisited].sort((a, b) => counts.get(b)! - counts.get(a)! || (a < b ? -1 : 1));
}

export interface Utilization {
  task: string;
  memory: number; // This is the fraction of the peak bandwidth, counting only the minimum traffic.
  compute: number; // This is the fraction of the tensor cores' peak. It is 0 if the task counts no FLOPs.
}

// Returns the utilization of each best kernel on its slowest case. Devices without known peaks have none.
export function utilizationOf(rows: Pick<BestRow, "task" | "evaluation">[]): Utilization[] {
  return rows.flatMap(({ task, evaluation }) => {
    const measurements = [...(evaluation.outcome.correct?.measurements ?? [])];
    const [slowest] = measurements.sort((a, b) => (b.candidate_us ?? 0) - (a.candidate_us ?? 0));
    if (!slowest?.candidate_us || !slowest.bytes) return [];
    const { peak_bandwidth_bytes_per_s: bandwidth, peak_flops_per_s: peak } = evaluation.device;
    if (!bandwidth || !peak) return [];
    const seconds = slowest.candidate_us / 1e6;
    return [{ task, memory: slowest.bytes / seconds / bandwidth, compute: (slowest.flops ?? 0) / seconds / peak }];
  });
}
