#include "coordinator/core/bottleneck.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/model/runs/run.h"

namespace warpsmith {
namespace {

// A setting can gain at most 18 % once a role is this busy.
constexpr double kSaturatedShare = 0.85;
// With a longer queue than this at each device, further episodes would only lengthen it.
constexpr int64_t kQueuedEpisodesPerDevice = 4;

bool QueuesAtEvaluators(const RunMoment& moment) {
  const int64_t episodes =
      moment.has_servers ? moment.evaluating_episodes : moment.running_episodes;
  return episodes > kQueuedEpisodesPerDevice * moment.devices &&
         2 * episodes > moment.running_episodes;
}

std::string StalenessAdvice(const RunSpec& spec) {
  if (spec.algorithm.adapts_staleness)
    return "set `algorithm.staleness` above the largest staleness so far";
  return fmt::format(
      "raise `algorithm.staleness` from {}{}", spec.algorithm.staleness,
      TrainsLanguageModel(spec) ? ", or remove it so that the limit follows the cluster" : "");
}

std::string TrainerAdvice(const RunThroughput& measured, const RunSpec& spec) {
  std::string advice = TrainsLanguageModel(spec)
                           ? "add training GPUs with `ranks` or `train_hosts` in the model list"
                           : "give the learner more CPU cores";
  if (measured.trainer_busy < kSaturatedShare)
    advice += ", or raise `algorithm.checkpoint_steps` if checkpoints take the learner's time";
  return advice;
}

}  // namespace

Bottleneck CauseAt(const RunMoment& moment) {
  if (moment.blocked) return Bottleneck::kScheduling;
  if (moment.budget_admitted) return Bottleneck::kUnknown;
  switch (moment.limit) {
    case AdmissionLimit::kServersFull:
      return moment.concurrency_capped ? Bottleneck::kModelConcurrency : Bottleneck::kModelServers;
    case AdmissionLimit::kEvaluatorsBehind: return Bottleneck::kEvaluators;
    case AdmissionLimit::kBatchesWaiting:
    case AdmissionLimit::kStaleness:
      if (moment.validating) return Bottleneck::kValidation;
      if (moment.limit == AdmissionLimit::kBatchesWaiting && !moment.awaits_slow_group)
        return Bottleneck::kTrainer;
      if (QueuesAtEvaluators(moment)) return Bottleneck::kEvaluators;
      return moment.staleness_at_maximum ? Bottleneck::kBatchSize : Bottleneck::kStaleness;
    case AdmissionLimit::kNone: break;
  }
  // The run could start a group, but no worker takes it.
  if (!moment.has_servers || QueuesAtEvaluators(moment)) return Bottleneck::kEvaluators;
  return moment.capacity_set ? Bottleneck::kWorkerCapacity : Bottleneck::kScheduling;
}

Bottleneck FindBottleneck(const RunThroughput& measured,
                          const std::map<Bottleneck, double>& lost_seconds) {
  const auto amount = [](const auto& entry) { return entry.second; };
  const std::array roles{std::pair(Bottleneck::kModelServers, measured.servers_busy.value_or(0)),
                         std::pair(Bottleneck::kTrainer, measured.trainer_busy),
                         std::pair(Bottleneck::kEvaluators, measured.evaluators_busy)};
  if (const auto [role, busy] = std::ranges::max(roles, {}, amount); busy >= kSaturatedShare)
    return role;
  const auto worst = std::ranges::max_element(lost_seconds, {}, amount);
  return worst != lost_seconds.end() && worst->second > 0 ? worst->first : Bottleneck::kUnknown;
}

std::string AdviceFor(const RunThroughput& measured, RunId run, const RunSpec& spec) {
  switch (measured.bottleneck) {
    case Bottleneck::kModelServers: return "add server replicas to the model's `url`";
    case Bottleneck::kTrainer: return TrainerAdvice(measured, spec);
    case Bottleneck::kEvaluators:
      return measured.evaluators_busy >= kSaturatedShare
                 ? "add workers, or give them more GPUs"
                 : "add workers, or give them more CPU cores for compilation";
    case Bottleneck::kStaleness: return StalenessAdvice(spec);
    case Bottleneck::kBatchSize:
      return fmt::format("raise `algorithm.batch_episodes` from {}", spec.algorithm.batch_episodes);
    case Bottleneck::kWorkerCapacity: return "remove `capacity` from the workers' settings";
    case Bottleneck::kModelConcurrency: return "remove `concurrency` from the model list";
    case Bottleneck::kValidation:
      return "raise `validation.every_steps`, because the learner waits for each round";
    case Bottleneck::kScheduling:
      return fmt::format("see what the run waits for with `warpsmith explain {}`", run.value());
    case Bottleneck::kUnknown: break;
  }
  return "";
}

}  // namespace warpsmith
