// What this page reads of the records in schema/, as the gateway writes them (GET /openapi.json says all).
// Numbers that are not finite come as null.

export interface Wait {
  reason: string;
  why: string;
  remedy: string;
}

export interface Version {
  incarnation: number;
  step: number;
}

export interface Spending {
  tokens: number;
  cost: number;
  calls: number;
}

// A figure is null if no evaluation contributes to it.
export interface ValidationEstimates
  extends Record<"mean_reward" | "correct_rate" | "fast_p" | "speedup" | "fast_p_compile" | "speedup_compile" | "gain", ScoreFigure | null> {
  speedup_faster?: ScoreFigure | null; // An earlier release's records omit it.
  gain_tasks: number;
}

export interface ValidationRound {
  number: number;
  version: Version;
  episodes: number;
  finished_episodes: number;
  evaluations: number;
  masked_evaluations: number;
  mean_reward: number | null;
  correct_rate: number | null;
  fast_p: number | null;
  fast_threshold: number;
  speedup: number | null;
  best_round: number;
  estimates?: ValidationEstimates | null; // A round of release 0.4 has none.
}

// A speed-up or a time is 0 if it was not measured.
export interface ValidationSample {
  outcome: string;
  speedup: number | null;
  speedup_compile: number | null;
  candidate_us: number | null;
  eager_us: number | null;
  compile_us: number | null;
  candidate: string;
}

export interface RunStatus {
  run: number;
  name: string;
  policy: string;
  state: "running" | "finishing" | "complete" | "cancelled" | "failed";
  device: string;
  budget_evaluations: number;
  finished_evaluations: number;
  conversations_trained?: number | null; // A run on conversations spends its budget on these.
  correct_evaluations: number;
  infrastructure_evaluations: number;
  trajectories_accepted: number;
  trajectories_trained: number;
  trajectories_stale: number;
  jobs_queued: number;
  jobs_leased: number;
  version: Version;
  best_speedup: number;
  best_task: string;
  started_at_ms: number;
  ended_at_ms: number;
  problem: string;
  paused: boolean;
  waits: Wait[];
  spent: Spending;
  validation?: { latest: ValidationRound | null; running: ValidationRound | null } | null;
}

export interface Device {
  kind: string;
  index: number;
  name: string;
  architecture: string;
  sm_count: number;
  memory_bytes: number;
  peak_bandwidth_bytes_per_s: number | null; // 0: unknown
  peak_flops_per_s: number | null;
  clock_mode: string;
  driver: string;
  toolkit: string;
  evaluator: string;
  skipped_checks?: string[]; // An earlier release's records omit it.
}

export interface Cordon {
  device: number; // -1: the whole worker
  why: string;
  since_ms: number;
  by_hand: boolean;
}

export interface LaneStatus {
  jobs_leased: number;
  // What is 0 in it is unknown, but for errors.
  gpu: { sm_clock_mhz: number; slowed_by: string[]; temperature_c: number; power_w: number | null; ecc_errors: number } | null;
}

export interface WorkerStatus {
  id: string;
  name: string;
  place: string;
  state: "alive" | "torpid" | "leaving" | "gone";
  devices: Device[];
  lanes: LaneStatus[]; // one a device; none from a coordinator of 0.1
  jobs_leased: number;
  results: number; // episodes, and candidates of lists
  failures: number;
  refused: number;
  silent_s: number;
  cordons: Cordon[];
  lacks?: { part: string; why: string }[]; // An earlier release's gateway omits it.
}

export interface ListStatus {
  job: number;
  task: string;
  state: string;
  candidates: number;
  judged: number;
  problem: string;
}

export interface ClusterStatus {
  runs: RunStatus[];
  workers: WorkerStatus[];
  learner_alive: boolean;
  redis_alive: boolean;
  jobs_queued: number;
  jobs_leased: number;
  conservation_error: number;
  problem: string;
  lists: ListStatus[];
  lists_left_out: number;
}

export interface EvaluationPoint {
  task: string;
  outcome: string;
  speedup: number | null;
  reward: number | null;
  step: number;
  turn: number;
  group: number;
  episode: number;
}

// Older coordinators omit the optional members.
export interface StepReport {
  step: number;
  mean_reward: number | null;
  pass_rate: number | null;
  mean_speedup: number | null;
  loss: number | null;
  entropy: number | null;
  approx_kl: number | null;
  clip_fraction: number | null;
  mean_staleness: number | null;
  seconds: number | null;
  tokens?: number;
  mean_reply_tokens?: number | null;
  reference_kl?: number | null;
  sampler_gap?: number | null;
  gradient_norm?: number | null;
  value_loss?: number | null;
  explained_variance?: number | null;
}

// The configuration table also lists the members that are not named here.
export interface RunSpec {
  name: string;
  suites: { name: string }[];
  policy: string;
  policy_settings: Record<string, string>;
  algorithm: Record<string, string | number | null>;
  budget_evaluations: number;
  limits: Spending;
  claim: object;
  validation_suites?: string[]; // These are among `suites`.
  after_run?: number; // It is the run of the previous stage, or 0.
}

// The first page of a run's history carries these members beside its evaluations.
export interface TrainingHistory {
  steps?: StepReport[];
  spec?: RunSpec | null;
  validations?: ValidationRound[];
}

export interface Measurement {
  timed_case: { role: string; dims: Record<string, number> };
  baseline: string;
  validity: string;
  candidate_us: number | null;
  baseline_us: number | null;
  speedup: number | null;
  speedup_low: number | null;
  speedup_high: number | null;
  comparison: string;
  floor_us: number | null;
  bytes: number | null; // the least that any kernel moves, and computes
  flops: number | null;
  candidate_joules?: number | null; // Only confirmations on a GPU have this and the next.
  baseline_joules?: number | null;
  candidate_block_us: number[];
  baseline_block_us: number[];
}

export interface WrongTiles {
  rows: number;
  columns: number;
  bands: number[]; // bit i: tile i from the left
}

export interface WrongOutputReport {
  tiles: WrongTiles | null;
  pattern: string;
  output: string;
  failed_case: { dims: Record<string, number> };
  wrong_elements: number;
  elements: number;
  first_index: number[];
  expected: number | null;
  got: number | null;
  worst_index: number[];
  worst_expected: number | null;
  worst_got: number | null;
  region: { first: number[]; got: (number | null)[]; expected: (number | null)[] } | null;
}

export interface KernelProfile {
  kernel: string;
  us: number;
  occupancy: number;
  memory_share: number;
  l2_hit_share: number;
  tensor_share: number;
  issue_share: number;
}

export interface Profile {
  profiled_case: { dims: Record<string, number> };
  kernels: KernelProfile[]; // There is one per launch, in order.
  unavailable: string;
}

export interface Evaluation {
  task: string;
  outcome: {
    correct?: { measurements: Measurement[]; speedup: number | null; nan_mismatch?: string };
    wrong_output?: { report: WrongOutputReport };
    compile_error?: { log: string };
  } & Record<string, unknown>;
  device: Device;
  depth: string;
  stages: { stage: string; ms: number }[];
  kernels: { name: string; registers: number; spill_bytes: number; static_shared_bytes: number }[];
  log: string;
  verified: number;
  profile: Profile | null;
  tuned?: { tuned_case: { dims: Record<string, number> }; kernel: string; config: string }[];
  operators?: string[];
  operator_time_share?: number | null;
  // Of steps and jobs only: what follows from the outcome, in words.
  label?: string;
  describe?: string;
  advice?: string;
  sizes_note?: string;
}

export interface Generation {
  ids: number[];
  versions: { first: number; version: Version }[];
  next: { candidate?: { text: string }; tool_request?: object; episode_over?: object };
  stop: string;
  text: string;
  spent: Spending;
  // In an episode's steps, an empty prompt text repeats that of the previous generation.
  system?: string;
  user?: string;
  demonstration?: boolean;
  message?: string;
}

export interface ToolCall {
  name: string;
  arguments: string;
  result: string;
  failed: boolean;
  correct?: boolean;
  speedup?: number;
}

export interface Judged {
  evaluation: Evaluation;
  reward: number | null;
  rewards: Record<string, number | null>; // by the name of each formula
}

export interface Step {
  generation?: Generation;
  tool_call?: ToolCall;
  judged?: Judged;
}

export interface BestRow {
  task: string;
  outcomes: { outcome: string; count: number }[];
  candidate: string; // empty: none was correct
  evaluation: Evaluation;
  number: number; // among the run's evaluations, from 1 on
  confirmation: Evaluation | null;
  starter: string;
}

export interface JobSummary {
  job: number;
  task: string;
  state: string;
  depth: string;
  candidates: number;
  outcomes: { outcome: string; count: number }[];
  best_speedup: number | null;
  device: string;
  problem: string;
  score: string;
}

export interface JobStatus {
  state: string;
  problem: string;
  results: Evaluation[][]; // Each candidate has one evaluation or none.
  failed: { attempt: number; worker: string; kind: string; why: string; ended_at_ms: number }[];
  list: { task: { id: string }; depth: string; candidates: string[] } | null; // It is null for an episode.
}

export interface ScoreFigure {
  at: number; // It is the k of pass@k, or the p of fast_p.
  value: number | null;
  low: number | null;
  high: number | null;
}

export interface ScoreRow {
  level: string;
  scored: number;
  samples: number;
  fewest_samples: number;
  compiled: ScoreFigure | null;
  pass_at_k: ScoreFigure[];
  fast_p: ScoreFigure[];
  eager_speedup: ScoreFigure | null;
  compile_speedup: ScoreFigure | null;
  faster_speedup?: ScoreFigure | null; // An earlier release's records omit it.
}

export interface ScoreSummary {
  name: string;
  source: string;
  device: string;
  problems: number;
  unusable: number;
  missing_answers: number;
  infrastructure_failures: number;
  spent: Spending;
  all: ScoreRow;
  levels: ScoreRow[];
  published_at_ms: number;
}

export interface RankedKernel {
  rank: number;
  record: boolean;
  speedup: number;
  speedup_low: number;
  speedup_high: number;
  tenant: string;
  run: number;
  run_name: string;
  policy: { kind: string; settings: Record<string, string> };
  confirmed_at_ms: number;
  candidate: string;
  evaluation: Evaluation;
}

export interface Board {
  task: { id: string; description: string; reference: string };
  kind: string;
  device: string;
  toolkit: string;
  kernels: RankedKernel[];
}
