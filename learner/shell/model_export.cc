#include "learner/shell/model_export.h"

#include <fmt/format.h>

#include "common/objects/stored_checkpoints.h"
#include "learner/shell/kept_checkpoints.h"

namespace warpsmith {
namespace {

// A live run soon prunes its newest checkpoints, so the history's copy of a step is preferred.
Result<std::filesystem::path> LastingWeightsOfStep(const std::filesystem::path& directory,
                                                   RunId run, uint64_t step) {
  if (const auto place = PlaceOfStep(directory, run, step))
    for (const std::string& name : HistoryFoldersOfRun(run))
      if (auto weights = CheckpointFolder::CheckedWeights(directory / name, place->version))
        return weights;
  return WeightsOfStep(directory, run, step);
}

}  // namespace

Result<std::filesystem::path> WeightsToExport(const std::filesystem::path& directory,
                                              const CheckpointChoice& choice) {
  const auto& [run, best, step] = choice;
  if (step) return LastingWeightsOfStep(directory, run, *step);
  const auto folder = CheckpointFolder::PathOf(directory, run);
  auto weights = CheckpointFolder::NewestWeights(best ? CheckpointFolder::BestOf(folder) : folder);
  std::error_code ignored;
  if (best && !weights && weights.error().code == ErrorCode::kNotFound &&
      std::filesystem::exists(folder, ignored))
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("run {} has no best checkpoint, which needs `validation` in its run file "
                    "and a complete round; leave out --best to export the newest one",
                    run.value()));
  return weights;
}

}  // namespace warpsmith
