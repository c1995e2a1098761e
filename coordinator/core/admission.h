// Decides whether a run that learns may start another group. Pure.
//
// The model servers set how many episodes run, and the staleness limit only bounds the slowest
// ones. Four rules can hold a group back, and AdmissionLimit names the first that does.
#pragma once

#include <cstdint>
#include <optional>

#include "schema/run.h"

namespace warpsmith {

enum class AdmissionLimit : uint8_t {
  kNone,
  // In the order of admission, the group would be trained beyond the staleness limit.
  kStaleness,
  // Finished batches wait for the trainer, so another group would only grow old.
  kBatchesWaiting,
  kServersFull,
  kEvaluatorsBehind,
};

// What the cluster offers a trained language model.
struct ClusterRoom {
  int64_t requests = 0;     // So many open requests keep the run's share of the servers busy.
  int64_t evaluations = 0;  // So many episodes keep the workers' devices busy.
  int64_t devices = 0;      // So many devices can judge its episodes.
  int64_t lagging = 0;      // So many of them lag behind the others.
  bool operator==(const ClusterRoom&) const = default;
};

// The episodes of one run that have started and that no step has taken.
struct EpisodeCounts {
  int64_t running = 0;  // training episodes that are queued or leased
  // These episodes, also of validation, wait for a verdict or a tool. Those that wait for their
  // task's preparation or baselines are left out, because they keep no device from other work.
  int64_t evaluating = 0;
  int64_t awaiting_reply = 0;   // queued or leased episodes, also of validation, that need a reply
  int64_t accepted = 0;         // finished training episodes that a step can use
  int64_t of_ended_groups = 0;  // a part of `accepted`
  int64_t busy_devices = 0;     // An episode waits at each of these.
};

// Returns the staleness limit in force. An adaptive limit lets an episode take four times as long
// as the average one. It is at most a quarter of the run's steps, because a short run would
// otherwise be sampled mostly from its first weights.
[[nodiscard]] int32_t StalenessLimit(const RunSpec& spec, const std::optional<ClusterRoom>& room,
                                     int64_t evaluating);
// Returns the highest value that StalenessLimit can have for this run.
[[nodiscard]] int32_t MaxStalenessLimit(const RunSpec& spec);

// Returns how many more episodes could be trained within the limit. It may be negative.
[[nodiscard]] int64_t SpareEpisodes(const Algorithm& algorithm, int32_t staleness,
                                    const EpisodeCounts& counts);

// Returns whether the episodes suffice for the steps that the budget has left after `step`. It is
// false without a budget in steps.
[[nodiscard]] bool CoversBudgetSteps(const RunSpec& spec, uint64_t step,
                                     const EpisodeCounts& counts);

// Applies only the rules for servers and evaluators, which also hold for validation.
[[nodiscard]] AdmissionLimit LimitOfCluster(const std::optional<ClusterRoom>& room,
                                            const EpisodeCounts& counts, int64_t group_episodes);
[[nodiscard]] AdmissionLimit LimitOfTraining(const Algorithm& algorithm, int32_t staleness,
                                             const EpisodeCounts& counts);

}  // namespace warpsmith
