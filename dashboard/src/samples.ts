// Filters and texts for a run's samples, which are its finished episodes.
import { queryOf } from "./address";
import { figure, words } from "./format";
import type { SampleTurn, StepReport, TrainingSample, TrainingSamples } from "./records";

export const kSampleFilters = ["task", "outcome", "fate", "step", "cheated", "cut_off", "group_without_gradient"] as const;
export type SampleFilter = Record<(typeof kSampleFilters)[number], string>;

// Reads the filter from the query of an address such as `#/runs/1/samples?outcome=correct`.
export function readFilter(hash: string): SampleFilter {
  const query = new URLSearchParams(hash.split("?")[1]);
  return Object.fromEntries(kSampleFilters.map((name) => [name, query.get(name) ?? ""])) as SampleFilter;
}

export const samplesLink = (run: string | number, filter: Partial<SampleFilter> = {}) => `#/runs/${run}/samples${queryOf(filter)}`;

export const idOf = ({ group, episode }: TrainingSample) => `${group}/${episode}`;

// The page sorts in the browser, and reads at most about this many episodes for that.
export const kMaxSortedSamples = 5120;

// Reads the pages of the list at `path` until it ends or is too long. `more` then says whether samples were left out.
export async function readSamples(path: string, read: (path: string) => Promise<TrainingSamples>): Promise<TrainingSamples> {
  let { samples, more } = await read(path);
  while (more && samples.length < kMaxSortedSamples) {
    const page = await read(`${path}&after=${idOf(samples.at(-1)!)}`);
    samples = [...samples, ...page.samples];
    more = page.more;
  }
  return { samples, more };
}

export interface SampleRow {
  sample: TrainingSample;
  turn?: SampleTurn; // A sample without turns has one row without one.
}

export const rowsOf = (samples: TrainingSample[]): SampleRow[] =>
  samples.flatMap((sample) => (sample.turns.length ? sample.turns.map((turn) => ({ sample, turn })) : [{ sample }]));

export const hasOwnReward = ({ turn }: SampleRow) => typeof turn?.learner_reward === "number" && turn.learner_reward !== turn.reward;

export function advantageText({ sample, turn }: SampleRow): string {
  if (typeof turn?.advantage === "number") return `${turn.advantage > 0 ? "+" : ""}${figure(turn.advantage)}`;
  if (turn?.use === "no_advantage") return "none";
  if (turn && turn.use !== "unknown") return words(turn.use);
  // The learner reports no turn for an action of an agent, which no model has sampled.
  const reported = sample.turns.some(({ use }) => use !== "unknown");
  return !reported && (sample.fate === "trained" || sample.fate === "unknown") ? "unknown" : "–";
}

// Returns the newest step first. Of a step that a restarted learner repeated, only the last report counts.
export const stepsWithoutGradient = (reports: Pick<StepReport, "step" | "no_gradient">[]) =>
  [...new Map(reports.map((report) => [report.step, report])).values()].filter((report) => report.no_gradient).sort((a, b) => b.step - a.step);
