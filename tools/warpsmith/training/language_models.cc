// warpsmith export, which runs a module of the package in engine/.
#include <fmt/format.h>

#include "learner/shell/checkpoints.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/training/engine_module.h"

namespace warpsmith {

Result<int> RunExportModel(const ExportModelOptions& options) {
  const auto weights = CheckpointFolder::NewestWeights(
      CheckpointFolder::PathOf(options.learner_directory, RunId(options.run)));
  if (!weights && weights.error().code == ErrorCode::kNotFound)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{}: run this on the learner's machine, and name its folder with "
                            "--learner-directory",
                            weights.error().message));
  if (!weights) return tl::unexpected(weights.error());
  std::vector<std::string> arguments{
      *weights, options.output.empty() ? fmt::format("run-{}-model", options.run) : options.output};
  if (options.merge) arguments.emplace_back("--merge");
  return RunEngineModule("export", arguments);
}

}  // namespace warpsmith
