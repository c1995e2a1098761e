#include "coordinator/core/admission.h"

#include <algorithm>

#include "common/model/runs/staleness.h"

namespace warpsmith {
namespace {

// With reply lengths as long-tailed as a reasoning model's, the slowest episodes of a few batches
// take about this many times the mean (benchmarks/throughput).
constexpr int64_t kSlowestOverMean = 4;
constexpr int64_t kMinStepsPerLimit = 4;
constexpr int64_t kSharesPerIdleDevice = 4, kMostEvaluatingOverRoom = 3;

// An episode stays with its device, so only new groups give work to one that is idle beside a long
// queue, as after a hang. Each idle device therefore raises the limit. So does a lagging one, which
// then finds replies to judge when it recovers.
int64_t MostEvaluating(const ClusterRoom& room, int64_t busy_devices) {
  const int64_t idle = std::min(room.devices - busy_devices + room.lagging, room.devices);
  if (idle <= 0) return room.evaluations;
  return std::min(
      kMostEvaluatingOverRoom * room.evaluations,
      room.evaluations + (kSharesPerIdleDevice * idle * room.evaluations / room.devices));
}

int64_t BatchesFor(int64_t episodes, const Algorithm& algorithm) {
  return (episodes + algorithm.batch_episodes - 1) / algorithm.batch_episodes;
}

int32_t ClampLimit(int64_t limit, const Algorithm& algorithm) {
  const int64_t fits_a_group = BatchesFor(algorithm.group, algorithm);
  return static_cast<int32_t>(
      std::min<int64_t>(std::max(limit, fits_a_group), algorithm.staleness));
}

}  // namespace

int32_t MaxStalenessLimit(const RunSpec& spec) {
  const Algorithm& algorithm = spec.algorithm;
  if (!algorithm.adapts_staleness) return algorithm.staleness;
  int64_t steps = BatchesFor(spec.budget_evaluations / algorithm.turns, algorithm);
  if (spec.budget_steps > 0) steps = std::min(steps, spec.budget_steps);
  return ClampLimit(steps / kMinStepsPerLimit, algorithm);
}

int32_t StalenessLimit(const RunSpec& spec, const std::optional<ClusterRoom>& room,
                       int64_t evaluating) {
  const Algorithm& algorithm = spec.algorithm;
  if (!algorithm.adapts_staleness) return algorithm.staleness;
  const int64_t in_flight = room ? room->requests + evaluating : 0;
  return std::min(ClampLimit(BatchesFor(kSlowestOverMean * in_flight, algorithm), algorithm),
                  MaxStalenessLimit(spec));
}

int64_t SpareEpisodes(const Algorithm& algorithm, int32_t staleness, const EpisodeCounts& counts) {
  return ((int64_t{staleness} + 1) * algorithm.batch_episodes) - counts.running - counts.accepted;
}

bool CoversBudgetSteps(const RunSpec& spec, uint64_t step, const EpisodeCounts& counts) {
  const int64_t batches = (counts.running + counts.accepted) / spec.algorithm.batch_episodes;
  return spec.budget_steps > 0 && static_cast<int64_t>(step) + batches >= spec.budget_steps;
}

AdmissionLimit LimitOfCluster(const std::optional<ClusterRoom>& room, const EpisodeCounts& counts,
                              int64_t group_episodes) {
  if (!room) return AdmissionLimit::kNone;
  // Groups start as a whole, so the requests swing around the room by half a group.
  if (counts.awaiting_reply > 0 && counts.awaiting_reply + (group_episodes / 2) > room->requests)
    return AdmissionLimit::kServersFull;
  if (counts.evaluating > MostEvaluating(*room, counts.busy_devices))
    return AdmissionLimit::kEvaluatorsBehind;
  return AdmissionLimit::kNone;
}

AdmissionLimit LimitOfTraining(const Algorithm& algorithm, int32_t staleness,
                               const EpisodeCounts& counts) {
  // If nothing runs, the learner may lack just a part of a group, and a smaller one is admitted.
  const int64_t needed = counts.running > 0 ? algorithm.group : 1;
  if (SpareEpisodes(algorithm, staleness, counts) < needed) return AdmissionLimit::kStaleness;
  if (counts.of_ended_groups >= int64_t{kMaxFinishedBatches} * algorithm.batch_episodes)
    return AdmissionLimit::kBatchesWaiting;
  return AdmissionLimit::kNone;
}

}  // namespace warpsmith
