// The validation rounds of one run: which held-out task is admitted next, the running scores, and
// which round has the best checkpoint.
//
// All episodes of a round are sampled from the same weights. Until the round is complete and
// durable, the learner either trains no further or keeps serving those weights
// (ValidatesBesideTraining). In the second case, up to kMaxOpenRounds run at once. After its last
// episode, a round stays running until it has been compared with the first and the best round
// (round_comparisons.h). Each verdict can change the best round, so rounds are compared and
// completed in their order. Pure; not shared among threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/model/episodes/trajectory.h"
#include "common/model/scores/paired_timing.h"
#include "common/model/scores/validation_estimates.h"
#include "coordinator/core/record.h"
#include "coordinator/core/version_line.h"
#include "schema/client.h"
#include "schema/learner.h"

namespace warpsmith {

// The numbers of the rounds with which the oldest running one is compared. 0: none.
struct ComparedRounds {
  uint32_t first = 0;
  uint32_t best = 0;
};

class ValidationRounds {
 public:
  // `rounds` are the stored ones, in order, and `samples` are those of the running ones.
  // With an `episode_reward`, that reward chooses the best round, and not the mean of all turns.
  ValidationRounds(RunId run, std::optional<ValidationSettings> settings,
                   std::vector<ValidationRound> rounds = {},
                   std::span<const ValidationSample> samples = {}, std::string episode_reward = "");

  // Returns the oldest running round, or null.
  [[nodiscard]] const ValidationRound* running() const;
  // Returns the round of a validation group, or null if that round is no longer running.
  [[nodiscard]] const ValidationRound* RunningRoundOf(GroupId group) const;
  // Returns the weights of the newest running round.
  [[nodiscard]] std::optional<PolicyVersion> NewestRunningVersion() const;
  // Returns the records of the rounds that have changed since the last call. They must be stored.
  [[nodiscard]] std::vector<ValidationChanged> TakeChanges();
  // Returns nothing if the run has no validation.
  [[nodiscard]] std::optional<ValidationStatus> Status() const;

  // Returns the reply to a request whose weights have a complete round.
  [[nodiscard]] std::optional<WeightsValidated> Answer(const ValidateWeights& request,
                                                       const VersionLine& line) const;
  // Starts the request's rounds, and returns whether any is new. A round does not start if these or
  // later weights have one, if it would run beside a round that the request does not name, or if
  // the weights cannot be sampled. Without `beside_training`, only the newest can.
  [[nodiscard]] bool Start(const ValidateWeights& request, const VersionLine& line,
                           bool beside_training = false);

  // Returns the next group to admit. Each round has `tasks` groups, and the oldest round goes
  // first.
  [[nodiscard]] std::optional<GroupId> NextGroup(size_t tasks) const;
  void AdmitGroup(size_t tasks);
  // Returns the device model of the running rounds, which is empty before the run's first task.
  [[nodiscard]] const std::string& device_model() const { return rounds_.back().device_model; }
  // Returns the same. The run's first task sets it to `offered`.
  [[nodiscard]] const std::string& PinDeviceModel(const std::string& offered);
  // Adds accepted steps to the scores of their round.
  void Score(const StepsAccepted& accepted);
  void EndEpisode(GroupId group, int64_t masked_evaluations);

  // The next four functions concern the oldest running round.
  // Completes it if its episodes have ended and no comparison follows, and then returns the message
  // for the learner.
  [[nodiscard]] std::optional<WeightsValidated> CompleteWithoutComparison();
  // Returns the rounds with which it is compared, if there is any.
  [[nodiscard]] std::optional<ComparedRounds> ComparedWith() const;
  // As ComparedWith, but only once its last episode has ended.
  [[nodiscard]] std::optional<ComparedRounds> AwaitedComparison() const;
  // Completes it, and returns the message for the learner.
  [[nodiscard]] WeightsValidated EndComparison(const PairedTotals& over_first,
                                               const PairedTotals& over_best,
                                               bool best_lacks_kernels);

  // These return whether they abandoned any round. The caller must then cancel its episodes.
  [[nodiscard]] bool Abandon();
  [[nodiscard]] bool AbandonIfWeightsLost(const VersionLine& line);
  // This takes the place of the previous function in a run that validates beside training.
  [[nodiscard]] bool AbandonIfNotServed(const WeightsAnnouncement& announced);

 private:
  // Returns null unless the round exists and is complete.
  [[nodiscard]] const ValidationRound* FindComplete(uint32_t number) const;
  // Returns the round, and notes it for TakeChanges.
  [[nodiscard]] ValidationRound& Change(uint32_t number);
  [[nodiscard]] bool StartRound(const PolicyVersion& version, uint32_t best_round,
                                const VersionLine& line);
  [[nodiscard]] bool AbandonIf(const std::function<bool(const ValidationRound&)>& is_lost);
  // `can_be_timed` is false if an earlier release has not kept the kernels for a comparison.
  [[nodiscard]] WeightsValidated Complete(bool can_be_timed);

  RunId run_;
  std::optional<ValidationSettings> settings_;
  std::string episode_reward_;
  std::vector<ValidationRound> rounds_;      // Round n has index n - 1.
  std::map<uint32_t, RoundTotals> running_;  // The key is the round's number.
  std::set<uint32_t> changed_;
};

}  // namespace warpsmith
