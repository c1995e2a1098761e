// The confirmed speed-up that stands for a run.
import { count } from "./format";
import type { BestRow, Evaluation, RunStatus } from "./records";

export interface Headline {
  speedup: number; // It is 0 if the run has no figure to show.
  note: string;
}

function isTie({ outcome }: Evaluation) {
  const eager = outcome.correct?.measurements.filter(({ baseline }) => baseline === "eager") ?? [];
  return eager.length > 0 && eager.every(({ comparison }) => comparison === "tie");
}

// Returns the highest confirmed speed-up once every task's best kernel has been evaluated again. The highest of only some tasks
// could not be compared with another run's. An infrastructure failure is no verdict. Without rows, the status decides.
export function headlineOf(run: Pick<RunStatus, "best_speedup" | "best_task" | "best_is_confirmed">, rows: BestRow[]): Headline {
  const kernels = rows.filter(({ candidate }) => candidate);
  const ended = kernels.flatMap(({ task, confirmation }) => (confirmation ? [{ task, confirmation }] : []));
  if (ended.length === 0) return run.best_is_confirmed && run.best_speedup ? { speedup: run.best_speedup, note: run.best_task } : { speedup: 0, note: "" };
  const verdicts = ended.filter(({ confirmation }) => !confirmation.outcome.infrastructure);
  const coverage = `${count(verdicts.length)} of ${count(kernels.length)} tasks evaluated again`;
  if (ended.length < kernels.length || verdicts.length === 0) return { speedup: 0, note: coverage };
  const speedupOf = ({ confirmation }: (typeof ended)[number]) => confirmation.outcome.correct?.speedup ?? 0;
  const best = verdicts.reduce((a, b) => (speedupOf(b) > speedupOf(a) ? b : a));
  const notes = [speedupOf(best) > 0 ? best.task : "failed confirmation", isTie(best.confirmation) && "tie with eager", verdicts.length < kernels.length && coverage];
  return { speedup: speedupOf(best), note: notes.filter(Boolean).join(", ") };
}
