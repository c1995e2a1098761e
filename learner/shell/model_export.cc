#include "learner/shell/model_export.h"

#include <fmt/format.h>

#include "learner/shell/checkpoints.h"

namespace warpsmith {

Result<std::filesystem::path> WeightsToExport(const std::filesystem::path& directory, RunId run,
                                              bool best) {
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
