// What peers say, held against what can be. A worker's results count for jobs that it was given,
// name weights that it can have, and fit their task (common/model/outcomes/plausible.h); a
// learner's versions follow from what it was given to train on. What is refused is told to its
// sender, logged and counted, and the job goes elsewhere.
#include "coordinator/core/peer_checks.h"

#include <algorithm>

#include "common/model/outcomes/plausible.h"

namespace warpsmith {
namespace {

// That a store from a backup may not know.
constexpr uint64_t kMostLearnersAhead = 1'000'000;

}  // namespace

Status PeerChecks::CheckVersion(const TrainingRun& run, const PolicyVersion& version) const {
  const bool can_be = version.step <= run.most_steps();
  if (can_be && version.incarnation <= state_.learner.last_incarnation()) return {};
  return Fail(ErrorCode::kInvalidInput,
              "version " + ToString(version) + " of run " + std::to_string(run.id().value()) +
                  (can_be ? ", from an unknown learner"
                          : ", whose learner was given " + std::to_string(run.ledger.end()) +
                                " episodes: no learner can have reached that step"));
}

// Workers hear of weights through here only. Of a learner that has said nothing since this
// coordinator's start the newest version is not known: what it can have is.
Status PeerChecks::CheckWeights(const TrainingRun& run, const PolicyVersion& version) const {
  RETURN_IF_ERROR(CheckVersion(run, version));
  const auto* talk = state_.learner.FindTalk(run.id());
  if (talk == nullptr || !talk->weights || version <= talk->weights->version) return {};
  return Fail(ErrorCode::kInvalidInput, "version " + ToString(version) +
                                            " of weights, where the newest is " +
                                            ToString(talk->weights->version));
}

// What its checkpoints say of runs that are still to be trained.
Status PeerChecks::CheckRegistration(const RegisterLearner& message) const {
  for (const LearnerRunState& state : message.runs) {
    const auto run = state_.runs.find(state.run);
    if (run == state_.runs.end() || !run->second.live()) continue;
    const PolicyVersion& version = state.version;
    // It would take new episodes for those that it consumed at their places.
    const uint64_t end = run->second.ledger.end();
    const auto is_ahead = [&](const TrainingWatermark& watermark) {
      return watermark.below > end ||
             std::ranges::any_of(watermark.exceptions, [&](uint64_t seq) { return seq >= end; });
    };
    if (!is_ahead(state.watermark) && !is_ahead(state.taken) &&
        version.step <= run->second.most_steps() &&
        version.incarnation <= state_.learner.last_incarnation() + kMostLearnersAhead)
      continue;
    return Fail(ErrorCode::kInvalidInput,
                "its checkpoint " + ToString(version) + " of run " +
                    std::to_string(state.run.value()) +
                    " is ahead of this coordinator's store: it belongs to another cluster, or is "
                    "newer than a restored backup; restore the checkpoints of that backup, or move "
                    "the run's folder away to start over; with object storage, only restart the "
                    "learner");
  }
  return {};
}

Status PeerChecks::CheckStep(const Worker& worker, const Job& job, const Step& step) const {
  const TrainingRun& run = state_.runs.at(job.episode()->id.run);
  // Twice: a worker counts what its policy wrote, not what the evaluation adds.
  if (std::holds_alternative<Unrecognized>(step) || BytesOf(step) > 2 * kMaxStepBytes)
    return Fail(ErrorCode::kInvalidInput, "a step that is too large to forward");
  if (const auto* generation = std::get_if<Generation>(&step)) {
    RETURN_IF_ERROR(CheckGeneration(*generation, FindPolicyKind(run.spec().policy)));
    if (!run.learns()) return {};  // a served model's versions are its own trainer's
    for (const VersionSpan& span : generation->versions)
      RETURN_IF_ERROR(CheckWeights(run, span.version));
  } else if (const auto* judged = std::get_if<Judged>(&step)) {
    RETURN_IF_ERROR(CheckEvaluation(judged->evaluation, job.task->task, worker.offer.devices));
    return CheckReward(*judged, run.spec().reward, run.spec().reward_formula);
  }
  return {};
}

Status PeerChecks::CheckResult(const Worker& worker, const Job& job,
                               const EvaluationResult& result) const {
  if (!state_.leases.Had(job.id, worker.id))
    return Fail(ErrorCode::kInvalidInput, "a result of a job that was never assigned to it");
  if (result.index >= job.judged.size())
    return Fail(ErrorCode::kInvalidInput, "a result of a candidate that the job does not have");
  return CheckEvaluation(result.evaluation, job.task->task, worker.offer.devices);
}

}  // namespace warpsmith
