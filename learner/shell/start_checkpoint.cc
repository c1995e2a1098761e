#include "learner/shell/start_checkpoint.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/model/runs/policy_kind.h"
#include "common/model/runs/run.h"
#include "common/model/runs/validation.h"

namespace warpsmith {
namespace {

Result<std::filesystem::path> WeightsOfStep(const std::filesystem::path& folder, uint64_t step) {
  std::vector<uint64_t> kept;
  for (const std::filesystem::path& place : {folder, CheckpointFolder::BestOf(folder)}) {
    std::vector<PolicyVersion> versions = CheckpointFolder::VersionsIn(place);
    // A later incarnation may have trained the same step again.
    std::ranges::reverse(versions);
    for (const PolicyVersion& version : versions) {
      if (version.step == step) return CheckpointFolder::CheckedWeights(place, version);
      if (std::ranges::find(kept, version.step) == kept.end()) kept.push_back(version.step);
    }
  }
  if (kept.empty()) return CheckpointFolder::NewestWeights(folder);  // This explains the absence.
  std::ranges::sort(kept);
  return Fail(ErrorCode::kNotFound, fmt::format("it keeps the steps {}", fmt::join(kept, ", ")));
}

}  // namespace

CheckpointChoice StartCheckpointOf(const RunSpec& spec) {
  if (!TrainsLanguageModel(spec)) return {};
  const PolicySpec policy = PolicyOf(spec);
  return {.run = RunId(static_cast<uint64_t>(NumberOf(policy, "start_run"))),
          .best = StartsFromBest(spec),
          .step = static_cast<uint64_t>(NumberOf(policy, "start_step"))};
}

Result<std::filesystem::path> FindWeights(const std::filesystem::path& directory,
                                          const CheckpointChoice& choice) {
  if (choice.run == RunId{}) return std::filesystem::path();
  const auto folder = CheckpointFolder::PathOf(directory, choice.run);
  std::error_code ignored;
  if (std::filesystem::exists(folder, ignored) && !CheckpointFolder::HasFinished(folder))
    return Fail(ErrorCode::kUnavailable,
                fmt::format("run {} has not ended yet", choice.run.value()));
  Result<std::filesystem::path> weights =
      choice.step > 0 ? WeightsOfStep(folder, choice.step)
                      : CheckpointFolder::NewestWeights(
                            choice.best ? CheckpointFolder::BestOf(folder) : folder);
  if (weights) return weights;
  const std::string what = choice.step > 0 ? fmt::format("checkpoint at step {}", choice.step)
                           : choice.best   ? "best checkpoint"
                                           : "weights";
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("policy.start_run: this learner has no {} of run {}: {}", what,
                          choice.run.value(), weights.error().message));
}

Status FetchEarlierRuns(const std::filesystem::path& directory, const RunSpec& spec,
                        const std::function<Status(RunId)>& fetch) {
  const RunId start = StartCheckpointOf(spec).run;
  if (start == RunId{}) return {};
  RETURN_IF_ERROR(fetch(start));
  // All checkpoints of a run have the same anchor. The trainer reports a missing one.
  const auto files = CheckpointFolder::NewestFiles(CheckpointFolder::PathOf(directory, start));
  if (!files || !ContinuesStartRun(spec) || spec.algorithm.kl == 0) return {};
  const Result<Checkpoint> newest = CheckpointFolder::ManifestOf(files->weights);
  if (!newest || !newest->position || newest->position->anchor.run == RunId{}) return {};
  return fetch(newest->position->anchor.run);
}

TrainingPosition FreshPosition(const RunSpec& spec) {
  std::string data = "objective " + std::string(ToString(spec.algorithm.objective));
  if (!spec.conversations.empty()) data = "the conversations " + spec.conversations;
  return {.data = std::move(data), .anchor = StartCheckpointOf(spec)};
}

Result<TrainingPosition> PositionAfter(const Checkpoint& start, const RunSpec& spec) {
  TrainingPosition position = FreshPosition(spec);
  const bool has_same_data = start.position && start.position->data == position.data;
  // Frozen runs start at the first task, so that their samples are paired with each other.
  const bool trains = spec.algorithm.learning_rate > 0 || HasCritic(spec.algorithm.objective);
  if (has_same_data && (trains || ContinuesStartRun(spec)))
    position.place = start.position->place.Successor();
  if (!ContinuesStartRun(spec)) return position;
  if (!has_same_data)
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("policy.start_state: run {} cannot be continued, because {}; start from "
                    "its weights alone, with --start-run",
                    start.run.value(),
                    start.position ? fmt::format("it trained with {}, and this run has {}",
                                                 start.position->data, position.data)
                                   : "an earlier release wrote its checkpoint"));
  position.earlier_steps = start.position->earlier_steps + start.version.step;
  position.anchor = start.position->anchor;
  return position;
}

}  // namespace warpsmith
