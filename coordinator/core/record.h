// What the coordinator makes durable, and what it knows again after a restart. A store applies the
// records of a batch in order, all or none, and batches in order; Snapshot is the sum of them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/ids.h"
#include "common/base/result.h"
#include "common/model/episodes/trajectory.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/runs/run.h"
#include "common/model/tasks/task.h"
#include "coordinator/core/task_index.h"
#include "coordinator/core/task_sampler.h"
#include "schema/client.h"
#include "schema/learner.h"

namespace warpsmith {

enum class JobState { kQueued, kLeased, kFinished, kCancelled };
const char* ToString(JobState state);

// The lasting part of a job. An episode's body is made anew at each grant from its run.
struct EpisodePlan {
  TrajectoryId id;
  TaskId task;
  int turns = 1;
  std::string model = {};  // Only devices of this name evaluate its group. Empty: any device may.
  bool operator==(const EpisodePlan&) const = default;
};
struct EvaluationPlan {
  std::string key;          // of the submission; empty: a finalist, which nobody submitted
  std::string device;       // "auto" or a kind
  EvaluationJob body;       // without its task, which stands beside it
  std::string model;        // name of the devices that may judge it; empty: any
  int64_t deadline_ms = 0;  // wall clock; 0: none
  bool operator==(const EvaluationPlan&) const = default;
};
using JobPlan = std::variant<EpisodePlan, EvaluationPlan>;

// Failed attempts that are told of a job.
constexpr size_t kMostFailed = 20;

// What is told of an evaluation that a run does not have.
RequestFailed NoEvaluation(const GetEvaluation& request);

// Sets the `calls` and the `call_reasoning` of the candidate whose evaluation has this place in its
// episode. If they are large, it keeps the last ones. `step` reads the step at a place.
[[nodiscard]] Status ReadCalls(int64_t place, const std::function<Result<Step>(int64_t)>& step,
                               JudgedCandidate& judged);
// Returns the generation that wrote that candidate, with its whole prompt.
[[nodiscard]] Result<std::optional<Generation>> GenerationFor(
    int64_t place, const std::function<Result<Step>(int64_t)>& step);

// ---- records

struct RunAdded {
  RunId run;
  std::string key;
  RunSpec spec;
  int64_t started_at_ms = 0;
  RunPacks packs = {};  // those that the spec names
  std::string owner = {};
  bool operator==(const RunAdded&) const = default;
};
// The fastest of a run's confirmed kernels. The speed-up is 0 if all failed their confirmation.
struct ConfirmedBest {
  TaskId task;
  double speedup = 0;
  bool operator==(const ConfirmedBest&) const = default;
};
// With the first one that ends the run its episodes, its ledger and its line are final: no record
// about them follows.
struct RunChanged {
  RunId run;
  RunState state = RunState::kRunning;
  std::string device = "auto";
  int64_t admitted_evaluations = 0;
  uint64_t next_group = 0;
  int64_t ended_at_ms = 0;
  std::string problem;  // why it failed; empty otherwise
  Priority priority = Priority::kNormal;
  bool paused = false;
  Spending spent = {};
  int64_t cut_off_replies = 0;
  SupervisedProgress supervised = {};
  std::vector<DiscardCount> discards = {};
  StepsWithoutGradient steps_without_gradient = {};
  bool paused_by_operator = false;  // A submitter cannot resume the run.
  std::optional<RunThroughput> throughput = std::nullopt;
  std::optional<ConfirmedBest> confirmed_best = std::nullopt;
  int64_t shortened_prompts = 0;
  int64_t skipped_samples = 0;
  std::vector<SetAsideItems> set_aside = {};
  int64_t cheats = 0;
  RunMonitorState monitor = {};
  PolicyVersion admitted_version = {};  // The last group was admitted for these weights.
  bool live() const { return state == RunState::kRunning || state == RunState::kFinishing; }
  bool operator==(const RunChanged&) const = default;
};
// Gone with all that came of it; its number is never given again.
struct RunDeleted {
  RunId run;
  bool expired = false;  // Retention deletes it, so object storage gets its episodes first.
  bool operator==(const RunDeleted&) const = default;
};
struct TenantChanged {
  std::string tenant;
  Quota quota;
  bool operator==(const TenantChanged&) const = default;
};
// It replaces the tenant's earlier total.
struct GpuTimeCounted {
  std::string tenant;
  double seconds = 0;
  bool operator==(const GpuTimeCounted&) const = default;
};
struct JobAdded {
  JobId job;
  JobPlan plan;
  TaskPtr task = {};  // of a list: one for all that have an equal one
  bool operator==(const JobAdded& other) const {
    const bool same_task =
        task == other.task || (task && other.task && task->task == other.task->task);
    return job == other.job && plan == other.plan && same_task;
  }
};
struct JobChanged {
  JobId job;
  JobState state = JobState::kQueued;
  uint32_t attempt = 0;
  uint32_t failures = 0;
  int64_t masked_evaluations = 0;  // given up: neither judged nor rewarded
  std::string problem;
  WorkerId worker = {};  // who has the attempt, or had it; empty: nobody, or not known
  bool operator==(const JobChanged&) const = default;
};
// Lists of candidates that have ended, with their results. Their numbers are never given again.
struct ListsDeleted {
  std::vector<JobId> jobs;
  bool operator==(const ListsDeleted&) const = default;
};
// Evidence for people: what became of an attempt that did not bring all.
struct AttemptFailed {
  JobId job;
  FailedAttempt how;
  bool operator==(const AttemptFailed&) const = default;
};
struct StepsAccepted {
  JobId job;
  TrajectoryId id;
  TaskId task;
  EpisodeSummary before;  // of the episode's earlier steps, whose number is the first one's place
  std::vector<Step> steps;
  bool operator==(const StepsAccepted&) const = default;
};
// An episode has ended.
struct TrajectoryAccepted {
  JobId job;
  std::optional<uint64_t> publish_seq;  // of runs that learn
  Trajectory trajectory;                // its steps are left out: they were accepted before
  bool operator==(const TrajectoryAccepted&) const = default;
};
struct EvaluationAccepted {
  JobId job;
  uint32_t index = 0;
  Evaluation evaluation;
  bool operator==(const EvaluationAccepted&) const = default;
};
// On a board with this one kernel (leaderboard.h); the store adds it to those that are there.
struct KernelConfirmed {
  Board board;
  bool operator==(const KernelConfirmed&) const = default;
};
constexpr size_t kMaxScores =
    256;  // A store deletes the oldest ones of a tenant beyond this number.
// It replaces the tenant's earlier score of the same name.
struct ScorePublished {
  ScoreSummary score;
  bool operator==(const ScorePublished&) const = default;
};
// Gets no new work, or gets it again (cordons.h).
struct CordonChanged {
  std::string what;  // a worker's place, or a device
  bool lifted = false;
  bool by_hand = false;
  std::string why;
  int64_t since_ms = 0;
  bool gpu_fault = false;  // The GPU itself has reported a fault. `by_hand` is then set too.
  bool operator==(const CordonChanged&) const = default;
};
// The evaluation jobs of a scope use one device model (device_model_pins.h).
struct DeviceModelPinned {
  std::string scope;
  std::string model;  // An empty model removes the pin.
  bool operator==(const DeviceModelPinned&) const = default;
};
struct LearnerRegistered {
  uint64_t incarnation = 0;
  std::string peer;
  bool took_over = false;  // it has spoken since, and replaced the one before; see LearnerTookOver
  bool operator==(const LearnerRegistered&) const = default;
};
struct LearnerTookOver {
  uint64_t incarnation = 0;
  bool operator==(const LearnerTookOver&) const = default;
};
// Learner `incarnation` goes on from `from`.
struct LineForked {
  RunId run;
  PolicyVersion from;
  uint64_t incarnation = 0;
  bool operator==(const LineForked&) const = default;
};
struct CheckpointRecorded {
  CheckpointDurable checkpoint;
  bool operator==(const CheckpointRecorded&) const = default;
};
// A checkpoint of `by` holds the trajectory. No fate: known from a watermark only.
struct TrajectoryConsumed {
  RunId run;
  uint64_t publish_seq = 0;
  std::optional<Fate> fate;
  PolicyVersion by;
  bool operator==(const TrajectoryConsumed&) const = default;
};
// The checkpoint that held it is lost: it is to be consumed again.
struct ConsumptionUndone {
  RunId run;
  uint64_t publish_seq = 0;
  bool operator==(const ConsumptionUndone&) const = default;
};
// It replaces the run's earlier record of the same round.
struct ValidationChanged {
  RunId run;
  ValidationRound round;
  bool operator==(const ValidationChanged&) const = default;
};

using Record =
    std::variant<RunAdded, RunChanged, RunDeleted, TenantChanged, JobAdded, JobChanged,
                 ListsDeleted, AttemptFailed, StepsAccepted, TrajectoryAccepted, EvaluationAccepted,
                 KernelConfirmed, ScorePublished, CordonChanged, LearnerRegistered, LearnerTookOver,
                 LineForked, CheckpointRecorded, TrajectoryConsumed, ConsumptionUndone,
                 DeviceModelPinned, ValidationChanged, GpuTimeCounted>;

// ---- after a restart

// What stays in memory of an accepted trajectory.
struct LedgerEntry {
  GroupId group;
  PolicyVersion oldest;   // version that any of it was sampled with
  bool rewarded = false;  // some candidate has a reward
  bool consumed = false;
  std::optional<Fate> fate;
  PolicyVersion by;  // checkpoint that consumed it
  bool operator==(const LedgerEntry&) const = default;
};

// Validation episodes do not count.
struct RunCounters {
  int64_t finished_evaluations = 0;
  int64_t correct_evaluations = 0;
  int64_t infrastructure_evaluations = 0;  // without the masked ones of jobs given up
  int64_t masked_evaluations = 0;
  int64_t trajectories = 0;
  double best_speedup = 0;
  TaskId best_task;
  bool operator==(const RunCounters&) const = default;
};

void CountEvaluation(RunCounters& counters, const TaskId& task, const Outcome& outcome);

// What people are told of a run's ledger and line.
struct TrainingSummary {
  int64_t consumed = 0;
  int64_t trained = 0;
  int64_t stale = 0;
  PolicyVersion newest;
  bool operator==(const TrainingSummary&) const = default;
};

// Of a run that has ended it is small whatever the run did: its spec has no suites, and `training`
// stands for its ledger, forks and checkpoints.
struct RunSnapshot {
  RunAdded added;
  RunChanged changed;
  RunCounters counters;
  TrainingSummary training;
  std::vector<LedgerEntry> ledger;                // by publish_seq
  std::vector<LineForked> forks;                  // by incarnation
  std::vector<PolicyVersion> checkpoints;         // ascending
  std::map<TaskId, RewardTrend> trends = {};      // of a run that draws by learning progress
  std::vector<ValidationRound> validations = {};  // by number
  std::vector<ValidationSample> validation_samples = {};  // of a live run's running rounds
  bool operator==(const RunSnapshot&) const = default;
};

struct JobSnapshot {
  JobAdded added;
  JobChanged changed;
  EpisodeSummary done;           // of an episode: its accepted steps
  std::vector<uint32_t> judged;  // of a list: candidates with an accepted result
  bool operator==(const JobSnapshot&) const = default;
};

struct JobCounts {
  int64_t submitted = 0;
  int64_t queued = 0;
  int64_t leased = 0;
  int64_t finished = 0;
  int64_t cancelled = 0;
  int64_t error() const { return submitted - queued - leased - finished - cancelled; }
  bool operator==(const JobCounts&) const = default;
};

// What may have been given by a store that a backup has replaced: peers and Redis still know it,
// and what was acknowledged then may be gone. All 0 where there never was a restore.
struct LostHistory {
  uint64_t epoch = 0;    // up to this one
  uint64_t learner = 0;  // incarnations below this one
  bool operator==(const LostHistory&) const = default;
};

// The highest numbers that were ever used, also by what is deleted, or left out by a restore.
struct HighestNumbers {
  uint64_t run = 0;
  uint64_t job = 0;
  uint64_t learner = 0;
  bool operator==(const HighestNumbers&) const = default;
};

struct Snapshot {
  uint64_t epoch = 0;   // of this life, already durable
  std::string cluster;  // random name of this store, so that streams of two never mix
  std::vector<RunSnapshot> runs;
  std::deque<JobSnapshot> jobs;  // queued or leased; who takes them over lets go of each at once
  std::map<std::string, JobId> evaluation_keys;
  HighestNumbers highest;
  JobCounts counts;
  std::vector<LearnerRegistered> learners;  // by incarnation
  std::map<std::string, Quota> quotas;      // of tenants
  std::vector<CordonChanged> cordons;       // in force
  LostHistory lost;
  std::map<std::string, std::string> model_pins = {};  // by scope
  std::map<std::string, double> gpu_seconds = {};      // by tenant
  bool operator==(const Snapshot&) const = default;
};

}  // namespace warpsmith
