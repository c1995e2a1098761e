// What the cluster does, from one look at it to the next.
import { duration, words } from "./format";
import type { ClusterStatus, RunStatus, Wait, WorkerStatus } from "./records";
import { tenantOf, withTenant } from "./tenants";

export interface Sample {
  at: number; // ms
  rate: number | null; // evaluations a second, over the last ten seconds
  running: number; // jobs
  waiting: number;
}

const sum = <T>(list: T[], of: (item: T) => number) => list.reduce((total, item) => total + of(item), 0);

// Evaluations that ended between two looks. A worker counts episodes and single candidates alike, a run its episodes and
// their evaluations: so those of episodes are taken from runs, and the others from workers. What left meanwhile is gone.
export function judgedBetween(before: ClusterStatus, after: ClusterStatus): number {
  const grown = <T>(old: T[], now: T[], id: (item: T) => unknown, of: (item: T) => number) => {
    const known = new Map(old.map((item) => [id(item), of(item)]));
    return sum(now, (item) => Math.max(0, of(item) - (known.get(id(item)) ?? 0)));
  };
  const results = grown(before.workers, after.workers, (w) => w.id, (w) => w.results);
  const episodes = grown(before.runs, after.runs, (r) => r.run, (r) => r.trajectories_accepted);
  const ofRuns = grown(before.runs, after.runs, (r) => r.run, (r) => r.finished_evaluations);
  return Math.max(0, results - episodes) + ofRuns;
}

export function sampleOf(after: ClusterStatus, at: number, before?: ClusterStatus, then = 0): Sample {
  return {
    at,
    rate: before && at > then ? (1000 * judgedBetween(before, after)) / (at - then) : null,
    running: after.jobs_leased,
    waiting: after.jobs_queued,
  };
}

export interface Trouble {
  what: string;
  why: string;
  remedy: string;
  link?: string;
}

// Reasons to wait that pass by themselves, in a cluster that works.
const kUsual = ["staleness", "weights", "busy", "last_batch", "finals", "back_off", "previous_stage"];
export const isUsual = (wait: Wait) => kUsual.includes(wait.reason);

// Returns the alarms from which the run has not recovered.
export const alarmsOf = ({ alarms = [] }: RunStatus): Trouble[] =>
  alarms.filter((alarm) => alarm.ended_step === 0).map(({ kind, message }) => ({ what: words(kind), why: message, remedy: "" }));

// Returns one line per cause, which counts the `things` that it affects.
function byCause(all: Trouble[], things: string, link: string): Trouble[] {
  const groups = new Map<string, Trouble[]>();
  for (const one of all) groups.set(one.why, [...(groups.get(one.why) ?? []), one]);
  return [...groups.values()].map((group) => (group.length === 1 ? group[0]! : { ...group[0]!, what: `${group.length} ${things}`, link }));
}

const kSafeguardNames: Record<string, string> = { uploads: "Object storage", backup_age: "Backup", standby: "Standby" };

// What somebody should see to, the worst first.
export function troubles(cluster: ClusterStatus): Trouble[] {
  const found: Trouble[] = [];
  const say = (what: string, why: string, remedy = "", link?: string) => found.push({ what, why, remedy, link });
  if (cluster.problem) say("Coordinator", cluster.problem);
  if (cluster.conservation_error !== 0)
    say("Coordinator", `job accounting is off by ${cluster.conservation_error}`, "report this bug with the coordinator's log");
  for (const { safeguard, problem, cause, remedy } of cluster.warnings)
    say(kSafeguardNames[safeguard] ?? "Coordinator", cause ? `${problem}: ${cause}` : problem, remedy);
  const live = cluster.runs.filter((run) => run.state === "running" || run.state === "finishing");
  if (cluster.redis_full) say("Redis", "full", "training runs wait until the learner catches up, or until Redis gets more memory");
  else if (!cluster.redis_alive) say("Redis", cluster.redis_problem || "unreachable", "training runs start no new episodes until it recovers");
  for (const worker of cluster.lost_workers)
    say(worker.place, `lost on node ${worker.node}, no heartbeat for ${duration(worker.silent_s)}`, "its jobs were requeued; check its log and its node", "#/workers");
  const hasWorker = cluster.workers.some((worker) => worker.state === "alive");
  if (!hasWorker)
    say("Fleet", "no worker is connected", "if none is starting, run `warpsmith-worker --coordinator ADDRESS`", "#/workers");
  for (const worker of cluster.workers) {
    const link = "#/workers";
    if (worker.state === "torpid") say(worker.place, `unresponsive, no heartbeat for ${Math.round(worker.silent_s ?? 0)} s`, "", link);
    worker.lanes.forEach(({ gpu }, place) => {
      const what = `${worker.place}, device ${place}`;
      if (worker.cordons.some((cordon) => cordon.device === place)) return; // The cordon gives the cause.
      if (gpu?.ecc_errors) say(what, `${gpu.ecc_errors} uncorrectable ECC errors`, "cordon and replace the GPU", link);
      if (gpu?.slowed_by.some((why) => why.includes("thermal"))) say(what, `thermal throttling at ${gpu.temperature_c} °C`, "check the cooling", link);
    });
    for (const cordon of worker.cordons)
      say(
        cordon.device < 0 ? worker.place : `${worker.place}, device ${cordon.device}`,
        `cordoned: ${cordon.why || "manually"}`,
        cordon.by_hand ? "uncordon it when it is healthy" : "the coordinator retries it automatically",
        link,
      );
  }
  // The lines above explain these reasons already.
  const explained = [!cluster.redis_alive && "redis", cluster.problem && "store", !hasWorker && "worker"];
  const waiting = live.flatMap((run) =>
    [...alarmsOf(run), ...run.waits.filter((wait) => !isUsual(wait) && !explained.includes(wait.reason))]
      .map(({ why, remedy }) => ({ what: `Run ${run.run} (${withTenant(run.name, tenantOf(run))})`, why, remedy, link: `#/runs/${run.run}` })),
  );
  const blocked = cluster.lists
    .filter((list) => list.problem && hasWorker && list.problem !== cluster.problem)
    .map((list) => ({ what: `Evaluation job for ${list.task}`, why: list.problem, remedy: "" }));
  found.push(...byCause(waiting, "runs", "#/runs"), ...byCause(blocked, "evaluation jobs", "#/jobs"));
  return found;
}

// Those that somebody should look at, then the others, each by their names: host-2 before host-10.
export function inOrder(workers: WorkerStatus[]): WorkerStatus[] {
  const well = (worker: WorkerStatus) => Number(worker.state === "alive" && worker.cordons.length === 0);
  const { compare } = new Intl.Collator("en", { numeric: true });
  return [...workers].sort((a, b) => well(a) - well(b) || compare(a.place, b.place));
}
