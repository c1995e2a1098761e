// Describes quotas, and distinguishes the runs, scores and leaderboards that different tenants have given the same name.
import { count } from "./format";
import type { Board, Claim, Quota, RunStatus, ScoreSummary } from "./records";

const kDefaultTenant = "default";
const kNoLimit = 1e12; // This is `noLimit` in schema/operations.capnp.

export const tenantOf = ({ claim }: { claim?: Claim }): string => claim?.tenant || kDefaultTenant;

// A cluster on which all work belongs to the default tenant shows no tenant.
export const isNamedTenant = (tenant: string): boolean => tenant !== "" && tenant !== kDefaultTenant;

export const limitText = (limit: number): string => (limit < kNoLimit ? count(limit) : "no limit");

export function quotaText(quota: Quota | undefined): string {
  const { evaluations = kNoLimit, cap = kNoLimit, max_priority } = quota ?? {};
  const limits = [
    evaluations < kNoLimit && `${count(evaluations)} ${evaluations === 1 ? "evaluation" : "evaluations"} left`,
    cap < kNoLimit && `at most ${count(cap)} concurrent ${cap === 1 ? "job" : "jobs"}`,
    max_priority && `at most ${max_priority} priority`,
  ];
  return limits.filter(Boolean).join(", ") || "no quota limit";
}

export const withTenant = (name: string, tenant: string): string => (isNamedTenant(tenant) ? `${name}, tenant ${tenant}` : name);

export const runTitle = (run: RunStatus): string => withTenant(`Run ${run.run}: ${run.name}`, tenantOf(run));

// An unbound identity publishes its scores with an empty tenant.
export const scoreLink = ({ name, tenant }: ScoreSummary): string => `#/scores/${encodeURIComponent(name)}?tenant=${encodeURIComponent(tenant)}`;

// Returns the runs that sampled the model for a score. `namesakes` are all scores of that name. An unbound publisher can charge its runs to any tenant.
export function runsOfScore(name: string, tenant: string | null, namesakes: ScoreSummary[], runs: RunStatus[]): RunStatus[] {
  const named = runs.filter((run) => run.name === `score:${name}`);
  if (tenant === null) return named;
  return named.filter((run) => (tenant ? tenantOf(run) === tenant : !namesakes.some((score) => score.tenant === tenantOf(run))));
}

const tenantsOf = (board: Board): string[] => [...new Set(board.kernels.map(({ tenant }) => tenant || kDefaultTenant))].sort();

const deviceOf = (board: Board): string => [board.device || board.kind, board.toolkit].filter(Boolean).join(", ");

// Boards with one task id and one device differ in the task's definition. The board that changed last comes first in `boards`, so a
// definition is outdated only if each of its tenants has a board before it.
export function boardTitle(board: Board, boards: Board[]): string {
  const namesakes = boards.filter((other) => other.task.id === board.task.id && deviceOf(other) === deviceOf(board));
  const own = tenantsOf(board);
  const newer = namesakes.slice(0, namesakes.indexOf(board)).flatMap(tenantsOf);
  const notes = [
    namesakes.some((other) => tenantsOf(other).join() !== own.join()) && `${own.length > 1 ? "tenants" : "tenant"} ${own.join(", ")}`,
    newer.length > 0 && own.every((tenant) => newer.includes(tenant)) && "an earlier definition",
  ].filter(Boolean);
  return deviceOf(board) + (notes.length > 0 ? ` (${notes.join("; ")})` : "");
}
