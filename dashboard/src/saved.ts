// A report is this page in one file, with the runs that it is about inside (warpsmith.report.one_file). They answer in
// a gateway's place.
import type { BestRow, Board, EvaluationPoint, RunStatus, Step, TrainingHistory } from "./records";

export interface SavedRun extends TrainingHistory {
  status: RunStatus;
  evaluations: EvaluationPoint[];
  best: BestRow[];
  episodes: { id: { group: number; episode: number }; steps: Step[] }[];
}

// Null: a gateway serves this page.
export const saved: SavedRun[] | null = JSON.parse(globalThis.document?.getElementById("saved")?.textContent ?? "null");

// It is null unless `warpsmith leaderboard --html` wrote this page.
export const savedBoards: Board[] | null = JSON.parse(globalThis.document?.getElementById("saved-boards")?.textContent ?? "null");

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
  if (what === "history") return { evaluations: run.evaluations.slice(first), ...(first === 0 && { steps: run.steps, spec: run.spec, validations: run.validations }) };
  const episode = run.episodes.find(({ id }) => what === `groups/${id.group}/episodes/${id.episode}`);
  return episode && { steps: episode.steps.slice(first) };
}
