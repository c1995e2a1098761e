// The one speed-up that stands for a run.
import type { BestRow, Evaluation, RunStatus } from "./records";

export interface Headline {
  speedup: number; // It is 0 if the run has no figure to show.
  task: string;
  status: "" | "screened" | "confirmed" | "confirmed, tie with eager" | "failed confirmation";
}

function isTie({ outcome }: Evaluation) {
  const eager = outcome.correct?.measurements.filter(({ baseline }) => baseline === "eager") ?? [];
  return eager.length > 0 && eager.every(({ comparison }) => comparison === "tie");
}

// Returns the highest confirmed speed-up. The best screening is the maximum of many noisy measurements, so it is returned
// only while no confirmation has a verdict. An infrastructure failure is no verdict.
export function headlineOf(run: Pick<RunStatus, "best_speedup" | "best_task" | "best_is_confirmed">, rows: BestRow[]): Headline {
  let best: Headline | undefined;
  for (const { task, confirmation } of rows) {
    if (!confirmation || "infrastructure" in confirmation.outcome) continue;
    const speedup = confirmation.outcome.correct?.speedup ?? 0;
    if (best && speedup <= best.speedup) continue;
    const status = speedup <= 0 ? "failed confirmation" : isTie(confirmation) ? "confirmed, tie with eager" : "confirmed";
    best = { speedup, task, status };
  }
  const speedup = run.best_speedup ?? 0;
  const [timed, untimed] = run.best_is_confirmed ? (["confirmed", "failed confirmation"] as const) : (["screened", ""] as const);
  return best ?? { speedup, task: run.best_task, status: speedup > 0 ? timed : untimed };
}
