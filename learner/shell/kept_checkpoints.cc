#include "learner/shell/kept_checkpoints.h"

#include <fmt/format.h>

#include <map>
#include <string>
#include <utility>

#include "common/model/runs/kept_steps.h"
#include "common/objects/stored_checkpoints.h"

namespace warpsmith {
namespace {

// Of a step with several versions, the latest incarnation's counts. Of equal versions, the first
// folder's counts, so a checkpoint is preferred to its plain weights.
std::map<uint64_t, CheckpointPlace> PlacesByStep(const std::filesystem::path& directory,
                                                 RunId run) {
  std::map<uint64_t, CheckpointPlace> places;
  for (const auto& folders : {FoldersOfRun(run), HistoryFoldersOfRun(run)})
    for (const std::string& name : folders)
      for (const PolicyVersion& version : CheckpointFolder::VersionsIn(directory / name)) {
        const CheckpointPlace place{directory / name, version};
        const auto same = places.emplace(version.step, place).first;
        if (same->second.version < version) same->second = place;
      }
  return places;
}

Result<CheckpointPlace> PlaceOfStepOnDisk(const std::filesystem::path& directory, RunId run,
                                          uint64_t step) {
  const std::optional<CheckpointPlace> place = PlaceOfStep(directory, run, step);
  if (!place) {
    ASSIGN_OR_RETURN(const KeptCheckpoints kept, ListKeptCheckpoints(directory, run));
    return Fail(ErrorCode::kInvalidInput, StepIsNotKept(run, step, kept));
  }
  if (std::error_code none;
      !std::filesystem::exists(CheckpointFolder::WeightsIn(place->folder, place->version), none))
    return Fail(ErrorCode::kNotFound,
                fmt::format("{} has only the manifest of step {}, whose weights are in object "
                            "storage",
                            place->folder.string(), step));
  return *place;
}

}  // namespace

Result<KeptCheckpoints> ListKeptCheckpoints(const std::filesystem::path& directory, RunId run) {
  const std::filesystem::path folder = CheckpointFolder::PathOf(directory, run);
  KeptCheckpoints kept{.finished = CheckpointFolder::HasFinished(folder)};
  const auto best = CheckpointFolder::NewestFiles(CheckpointFolder::BestOf(folder));
  for (const auto& [step, place] : PlacesByStep(directory, run)) {
    const auto checkpoint =
        CheckpointFolder::ManifestOf(CheckpointFolder::WeightsIn(place.folder, place.version));
    if (!checkpoint) continue;  // It is damaged, or the learner has just pruned it.
    kept.checkpoints.push_back({.version = place.version,
                                .resumable = !checkpoint->weights_only && checkpoint->position,
                                .best = best && best->version.step == step,
                                .size_bytes = checkpoint->size_bytes});
  }
  if (kept.checkpoints.empty())
    return Fail(ErrorCode::kNotFound, folder.string() + " holds no checkpoint");
  return kept;
}

std::optional<CheckpointPlace> PlaceOfStep(const std::filesystem::path& directory, RunId run,
                                           uint64_t step) {
  auto found = PlacesByStep(directory, run).extract(step);
  return found ? std::optional(std::move(found.mapped())) : std::nullopt;
}

Result<CheckpointPlace> PlaceOfChoice(const std::filesystem::path& directory,
                                      const CheckpointChoice& choice) {
  if (choice.step) return PlaceOfStepOnDisk(directory, choice.run, *choice.step);
  const std::filesystem::path run = CheckpointFolder::PathOf(directory, choice.run);
  const std::filesystem::path folder = choice.best ? CheckpointFolder::BestOf(run) : run;
  const auto newest = CheckpointFolder::NewestFiles(folder);
  if (!newest) return Fail(ErrorCode::kNotFound, folder.string() + " holds no checkpoint");
  return CheckpointPlace{folder, newest->version};
}

Result<std::filesystem::path> WeightsOfChoice(const std::filesystem::path& directory,
                                              const CheckpointChoice& choice) {
  ASSIGN_OR_RETURN(const CheckpointPlace place, PlaceOfChoice(directory, choice));
  return CheckpointFolder::CheckedWeights(place.folder, place.version);
}

}  // namespace warpsmith
