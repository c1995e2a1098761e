// What the cluster does, from one look at it to the next.
import type { ClusterStatus, Wait, WorkerStatus } from "./records";

export interface Sample {
  at: number; // ms
  rate: number | null; // evaluations a second since the sample before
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

// What somebody should see to, the worst first.
export function troubles(cluster: ClusterStatus): Trouble[] {
  const found: Trouble[] = [];
  const say = (what: string, why: string, remedy = "", link?: string) => found.push({ what, why, remedy, link });
  if (cluster.problem) say("Coordinator", cluster.problem);
  if (cluster.conservation_error !== 0)
    say("Coordinator", `job accounting is off by ${cluster.conservation_error}`, "report this bug with the coordinator's log");
  const live = cluster.runs.filter((run) => run.state === "running" || run.state === "finishing");
  if (!cluster.redis_alive) say("Redis", "unreachable", "training runs start no new episodes until it recovers");
  if (!cluster.workers.some((worker) => worker.state === "alive"))
    say("Fleet", "no worker is connected", "if none is starting, run `warpsmith-worker --coordinator ADDRESS`", "#/workers");
  for (const worker of cluster.workers) {
    const link = "#/workers";
    if (worker.state === "torpid") say(worker.place, `unresponsive, no heartbeat for ${Math.round(worker.silent_s ?? 0)} s`, "", link);
    worker.lanes.forEach(({ gpu }, place) => {
      const what = `${worker.place}, device ${place}`;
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
  for (const run of live)
    for (const wait of run.waits.filter((one) => !isUsual(one)))
      say(`Run ${run.run} (${run.name})`, wait.why, wait.remedy, `#/runs/${run.run}`);
  for (const list of cluster.lists.filter((one) => one.problem)) say(`Evaluation job for ${list.task}`, list.problem);
  return found;
}

// Those that somebody should look at, then the others, each by their names: host-2 before host-10.
export function inOrder(workers: WorkerStatus[]): WorkerStatus[] {
  const well = (worker: WorkerStatus) => Number(worker.state === "alive" && worker.cordons.length === 0);
  const { compare } = new Intl.Collator("en", { numeric: true });
  return [...workers].sort((a, b) => well(a) - well(b) || compare(a.place, b.place));
}
