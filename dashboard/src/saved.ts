// A report is this page in one file, with the runs that it is about inside (warpsmith.report.one_file). They answer in
// a gateway's place.
import type { Step, TrainingHistory } from "./record_parts";
import type { BestRow, Board, EvaluationPoint, RunStatus, ScoreRow, ValidationSample } from "./records";

// tools/warpsmith/training/validation_examples.h defines these three records.
export interface TypicalSample extends ValidationSample {
  correct: number;
  evaluations: number;
}

export interface ValidationExample {
  rule: "median" | "worst" | "best" | "lost" | "solved";
  task: { id: string; reference: string; reference_source?: string };
  before: TypicalSample;
  after: TypicalSample;
}

export interface ValidationExamples extends Record<"ranked_tasks" | "lost_tasks" | "solved_tasks", number> {
  examples: ValidationExample[];
}

export interface SavedRun extends TrainingHistory {
  status: RunStatus;
  evaluations: EvaluationPoint[];
  best: BestRow[];
  scores: ScoreRow;
  episodes: { id: { group: number; episode: number }; steps: Step[] }[];
  validation_examples?: ValidationExamples | null;
}

// Null: a gateway serves this page.
export const saved: SavedRun[] | null = JSON.parse(globalThis.document?.getElementById("saved")?.textContent ?? "null");

// It is null unless `warpsmith leaderboard --html` wrote this page.
export const savedBoards: Board[] | null = JSON.parse(globalThis.document?.getElementById("saved-boards")?.textContent ?? "null");

// These are the members of score.json (docs/scoring.md#output). An unbounded end of an interval is null.
export type Interval = [low: number, high: number | null] | null;
type Rates = Record<string, number | null>;

interface Speed {
  fast_p: Rates;
  geometric_mean: number | null;
  intervals: { fast_p: Record<string, Interval>; geometric_mean: Interval };
  curve: [p: number, share: number][];
}

export interface ScoreLevel extends Record<"problems" | "scored" | "unusable" | "missing" | "answers" | "compiled" | "correct" | "tokens" | "cost", number> {
  infrastructure_failures: number;
  pass_at_k: Rates;
  intervals: { pass_at_k: Record<string, Interval> };
  against: Record<string, Speed>;
}

export interface SavedScore extends ScoreLevel {
  name: string;
  device_name: string;
  protocols?: string[];
  dtype?: string | null;
  tolerance?: { value: number | null; text: string };
  levels: Record<string, ScoreLevel>;
  warnings: string[];
  unscored: { kind: string; problem: string; source: string; why: string }[];
  results: { problem: string; source: string; outcome: string; message: string; speedups: Record<string, number> }[];
}

// It is null unless `warpsmith score` wrote this page.
export const savedScore: SavedScore | null = JSON.parse(globalThis.document?.getElementById("saved-score")?.textContent ?? "null");

// Answers a request for `v1/leaderboard`.
export function savedLeaderboard(boards: Board[], path: string) {
  const task = new URLSearchParams(path.split("?")[1]).get("task");
  return { boards: boards.filter((board) => !task || board.task.id === task), left_out: 0 };
}

// Undefined: that was not saved.
export function savedAnswer(runs: SavedRun[], path: string): object | undefined {
  const [, number, what, query] = /^v1\/runs\/(\d+)\/([^?]*)(.*)$/.exec(path) ?? [];
  const run = runs.find(({ status }) => String(status.run) === number);
  if (!run) return undefined;
  const first = Number(new URLSearchParams(query).get("first"));
  if (what === "champions") return { rows: run.best };
  if (what === "scores") return run.scores;
  if (what === "history") return { evaluations: run.evaluations.slice(first), ...(first === 0 && { steps: run.steps, spec: run.spec, validations: run.validations }) };
  const episode = run.episodes.find(({ id }) => what === `groups/${id.group}/episodes/${id.episode}`);
  return episode && { steps: episode.steps.slice(first) };
}
