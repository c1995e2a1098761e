// What happens to the coordinator's core and what it wants done.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/core.h"
#include "coordinator/core/record.h"
#include "coordinator/core/safeguards.h"
#include "schema/coordinator.h"

namespace warpsmith {

// ---- events

struct WorkerSaid {
  WorkerId worker;
  WorkerMessage message;
};
// The socket did not take this AssignJob: the worker is not connected, or its queue is full.
struct GrantUnsent {
  WorkerId worker;
  JobId job;
  Fence fence;
};
struct LearnerSaid {
  std::string peer;  // routing id, unique for one process of a learner
  LearnerMessage message;
};
// What was sent to this learner found nobody connected.
struct LearnerGone {
  std::string peer;
};
struct ClientAsked {
  ClientId client;
  ClientCall call;
  std::string tenant = {};  // The client is bound to this tenant (tenant_scope.h), if any.
  std::string key = {};     // This key authenticated the connection, if any.
};
// This batch, and every earlier one, is durable.
struct Stored {
  uint64_t batch = 0;
};
// The store cannot write now (disk full) or can again. It keeps what it was given, and retries.
struct StoreHealth {
  bool ok = true;
  std::string problem;
};
struct RedisHealth {
  bool ok = true;
  std::string problem;
  // Of its memory; 0: not known, or no limit. And whether it could last write its disk.
  int64_t used_bytes = 0;
  int64_t limit_bytes = 0;
  bool saves = true;
  std::map<RunId, uint64_t> published = {};  // how far each run's stream is in it
  bool full = false;                         // It answers, but refuses writes.
};
// To a question of the core's own: a QueryStore without a client.
struct StoreAnswered {
  ClientAnswer answer;
};
// TimePassed comes after the messages that came first: a coordinator that was asleep does not take
// its own silence for that of others.
using Event = std::variant<WorkerSaid, GrantUnsent, LearnerSaid, LearnerGone, ClientAsked, Stored,
                           StoreHealth, RedisHealth, StoreAnswered, TimePassed, SafeguardHealth>;

// ---- effects, to be done in this order

struct StoreRecords {
  uint64_t batch = 0;  // dense, ascending
  std::vector<Record> records;
};
struct SendWorker {
  WorkerId worker;
  CoordinatorToWorker message;
};
struct SendLearner {
  std::string peer;
  CoordinatorToLearner message;
};
struct AnswerClient {
  ClientId client;
  ClientAnswer answer;
};
// The store answers this call: GetBest, GetHistory, GetEvaluation, GetRunScores,
// GetValidationSamples, GetTrainingSamples, GetRunEvaluations and AskSteps (with `status` filled
// in), GetJob, ListJobs, ListScores or GetLeaderboard.
struct QueryStore {
  ClientId client;  // empty: the core itself, which hears StoreAnswered
  ClientCall call;
  RunStatus status;
  std::string job_state;  // of a job that the core still holds; empty: the store knows
  std::string job_problem;
  std::vector<Wait> job_waits = {};
  std::string job_worker = {};
  std::optional<RunSpec> settings = {};  // of the run, for a history
  std::string tenant = {};               // The answer may hold only this tenant's work, if any.
  bool lists_improvements = false;       // for GetBest
};
// Who asked for steps: a worker, or a learner by its routing id.
using StepsReader = std::variant<WorkerId, std::string>;
// The store sends a page of an episode's steps to the reader.
struct ReadSteps {
  StepsReader reader;
  AskSteps ask;
};
// Selects the kernels that the episodes of a group start from (archive.h).
struct ArchiveQuery {
  RunId run;
  TaskId task;
  GroupId group;
  size_t count = 0;
  bool continues = false;                // The kernels are the most promising ones (puct.h).
  std::vector<RunId> earlier_runs = {};  // The run continues these, and the newest is first.
  uint64_t parents = 1;                  // This many groups form a round (puct.h).
};
// The store sends ArchiveGiven to the worker.
struct ReadArchive {
  WorkerId worker;
  JobId job;
  ArchiveQuery query;
};
// How the names of all streams of a store begin, in any life of its coordinator.
inline std::string StreamPrefix(const std::string& cluster) { return "warpsmith:" + cluster + ":"; }
// From now on the run's stream has this name; trajectories in [base, end) are stored and some of
// them not consumed: publish them in order.
struct OpenStream {
  RunId run;
  std::string stream;
  uint64_t base = 0;
  uint64_t end = 0;
};
// Everything below `end` is stored and may be published.
struct ExtendStream {
  RunId run;
  uint64_t end = 0;
};
// Everything below is consumed for good.
struct TrimStream {
  RunId run;
  uint64_t below = 0;
};
struct CloseStream {
  RunId run;
};

using Effect =
    std::variant<StoreRecords, SendWorker, SendLearner, AnswerClient, QueryStore, ReadSteps,
                 ReadArchive, OpenStream, ExtendStream, TrimStream, CloseStream, LogLine>;
using Effects = std::vector<Effect>;

}  // namespace warpsmith
