// A run's state and progress, as its status gives them.
import { plural, sentence } from "./format";
import type { RunStatus } from "./records";

const kNoBudget = 1e9; // A run with only a budget of steps has this many evaluations.

export const isLive = (run: RunStatus) => run.state === "running" || run.state === "finishing";

// A paused run starts no job, but its running jobs finish.
export function stateOf(run: RunStatus): string {
  if (!run.paused || !isLive(run)) return run.state;
  return run.jobs_leased > 0 ? "pausing" : "paused";
}

// Returns the budget that is closer to its end, because that one ends the run.
export function budgetOf(run: RunStatus): { done: number; all: number; unit: string } {
  const unit = run.conversations_trained == null ? "evaluations" : "conversations";
  const items = { done: run.conversations_trained ?? run.finished_evaluations, all: run.budget_evaluations, unit };
  const steps = { done: run.version.step, all: run.budget_steps, unit: "steps" };
  return steps.all > 0 && (items.all >= kNoBudget || steps.done * items.all >= items.done * steps.all) ? steps : items;
}

// Returns the notice of a paused run. The coordinator's reason names the cause if the run paused itself.
export function pauseNotice(run: RunStatus): string {
  const why = run.waits.find(({ reason }) => reason === "paused")?.why;
  const jobs = run.jobs_leased;
  return [
    why && sentence(why),
    jobs > 0 && `${plural(jobs, "running job")} ${jobs === 1 ? "is" : "are"} finishing, so its counters still rise.`,
    run.paused_by_operator && "Only an operator can resume it.",
  ]
    .filter(Boolean)
    .join(" ");
}
