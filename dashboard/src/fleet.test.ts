import assert from "node:assert/strict";
import test from "node:test";
import { inOrder, judgedBetween, sampleOf, troubles } from "./fleet";
import type { ClusterStatus, RunStatus, WorkerStatus } from "./records";

const worker = (id: string, results: number, more = {}) => ({ id, place: id, results, state: "alive", cordons: [], lanes: [], ...more }) as unknown as WorkerStatus;
const run = (episodes: number, evaluations: number, more = {}) =>
  ({ run: 1, name: "first", state: "running", trajectories_accepted: episodes, finished_evaluations: evaluations, waits: [], ...more }) as unknown as RunStatus;
const cluster = (workers: WorkerStatus[], runs: RunStatus[], more = {}) =>
  ({ workers, runs, lists: [], lost_workers: [], warnings: [], redis_alive: true, conservation_error: 0, problem: "", jobs_leased: 3, jobs_queued: 5, ...more }) as unknown as ClusterStatus;

test("evaluations of episodes and of lists count once each", () => {
  // Three results: two episodes with eight evaluations, and a single candidate.
  assert.equal(judgedBetween(cluster([worker("a", 10)], [run(4, 16)]), cluster([worker("a", 13)], [run(6, 24)])), 9);
  // A worker that started again begins at 0, and nothing runs backwards.
  assert.equal(judgedBetween(cluster([worker("a", 10)], []), cluster([worker("b", 2)], [])), 2);
  assert.equal(judgedBetween(cluster([], [run(4, 16)]), cluster([], [])), 0);
});

test("a rate needs two looks", () => {
  const now = cluster([worker("a", 4)], []);
  assert.equal(sampleOf(now, 1000).rate, null);
  assert.equal(sampleOf(now, 3000, cluster([worker("a", 0)], []), 1000).rate, 2);
});

test("only what somebody should see to is trouble", () => {
  const usual = [{ reason: "busy", why: "all hold what they want", remedy: "" }];
  assert.deepEqual(troubles(cluster([worker("a", 1)], [run(0, 0, { waits: usual })])), []);
  const found = troubles(
    cluster(
      [worker("a", 1, { state: "torpid", silent_s: 9 }), worker("b", 1, { cordons: [{ device: 1, why: "losses", by_hand: false }] })],
      [run(0, 0, { waits: [{ reason: "device", why: "no GPU", remedy: "start a worker" }] })],
      { redis_alive: false, problem: "the disk is full" },
    ),
  );
  assert.deepEqual(found.map(({ what }) => what), ["Coordinator", "Redis", "a", "b, device 1", "Run 1 (first)"]);
});

test("a cause is shown once, however many runs and jobs it affects", () => {
  const waits = [
    { reason: "redis", why: "Redis takes no trajectories", remedy: "" },
    { reason: "redis", why: "its learner waits: the queue is full", remedy: "" },
    { reason: "device", why: "no GPU", remedy: "start a worker" },
  ];
  const lists = ["x", "y", "z"].map((task) => ({ task, problem: "no worker has an H200" }));
  const found = troubles(cluster([worker("a", 1)], [run(0, 0, { waits }), run(0, 0, { waits })], { lists, redis_alive: false, redis_full: true }));
  assert.deepEqual(found.map(({ what, why }) => `${what}: ${why}`), ["Redis: full", "2 runs: no GPU", "3 evaluation jobs: no worker has an H200"]);
});

test("a lost worker is reported with its node", () => {
  const [lost] = troubles(cluster([worker("a", 1)], [], { lost_workers: [worker("b", 0, { node: "gpu-7", silent_s: 90 })] }));
  assert.match(lost!.why, /lost on node gpu-7/);
});

test("heat and broken memory are trouble, and a GPU at its power limit is at work", () => {
  const lanes = [null, { slowed_by: ["sw_power_cap"] }, { slowed_by: ["sw_thermal_slowdown"] }, { slowed_by: [], ecc_errors: 2 }].map((gpu) => ({ gpu }));
  assert.deepEqual(troubles(cluster([worker("a", 1, { lanes })], [])).map(({ what }) => what), ["a, device 2", "a, device 3"]);
});

test("workers with trouble come first, then each by its number", () => {
  const list = inOrder([worker("h-10", 0), worker("h-2", 0), worker("h-30", 0, { state: "torpid" }), worker("h-4", 0, { cordons: [{}] })]);
  assert.deepEqual(list.map(({ id }) => id), ["h-4", "h-30", "h-2", "h-10"]);
});

test("a failing safeguard is shown with its cause and remedy", () => {
  const warnings = [{ safeguard: "uploads", problem: "uploads fail", cause: "access denied", remedy: "check the key" }];
  const [found] = troubles(cluster([worker("a", 1)], [], { warnings }));
  assert.deepEqual([found?.what, found?.why, found?.remedy], ["Object storage", "uploads fail: access denied", "check the key"]);
});
