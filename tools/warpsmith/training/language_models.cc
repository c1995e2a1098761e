// warpsmith export, tiny-model and distill, which run modules of the package in engine/.
#include <fmt/format.h>

#include "common/runtime/files.h"
#include "common/runtime/python_command.h"
#include "learner/shell/checkpoints.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/process/programs.h"
#include "tools/warpsmith/tasks/shipped_files.h"

namespace warpsmith {
namespace {

// Runs the module in the foreground and returns its exit status.
Result<int> RunEngineModule(const std::string& module, const std::vector<std::string>& arguments) {
  ASSIGN_OR_RETURN(Subprocess child, Subprocess::Start(EngineCommand(module, arguments)));
  for (;;)
    if (const auto ended = child.Wait(std::chrono::minutes(1)))
      return ended->status >= 0 ? ended->status : ExitStatus(ErrorCode::kInternal);
}

}  // namespace

Result<int> RunExportModel(const ExportModelOptions& options) {
  const auto folder = CheckpointFolder::PathOf(options.learner_directory, RunId(options.run));
  const auto weights =
      CheckpointFolder::NewestWeights(options.best ? CheckpointFolder::BestOf(folder) : folder);
  std::error_code ignored;
  if (options.best && !weights && weights.error().code == ErrorCode::kNotFound &&
      std::filesystem::exists(folder, ignored))
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("run {} has no best checkpoint, which needs `validation` in its run file "
                    "and a complete round; leave out --best to export the newest one",
                    options.run));
  if (!weights && weights.error().code == ErrorCode::kNotFound)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{}: run this on the learner's machine, and name its folder with "
                            "--learner-directory",
                            weights.error().message));
  if (!weights) return tl::unexpected(weights.error());
  if (options.best)
    RETURN_IF_ERROR(
        WriteStdout(fmt::format("best checkpoint: version {}\n", weights->stem().string())));
  std::vector<std::string> arguments{
      *weights, options.output.empty() ? fmt::format("run-{}-model", options.run) : options.output};
  if (options.merge) arguments.emplace_back("--merge");
  return RunEngineModule("export", arguments);
}

Result<int> RunTinyModel(const TinyModelOptions& options) {
  ASSIGN_OR_RETURN(const std::string self, OwnProgram("warpsmith"));
  ASSIGN_OR_RETURN(const std::string suite, FindSuiteFile(options.suite));
  std::vector<std::string> arguments{
      suite,      options.output, "--program", self,
      "--device", options.device, "--seed",    std::to_string(options.seed)};
  if (!options.coordinator.empty())
    arguments.insert(arguments.end(), {"--coordinator", options.coordinator});
  if (options.steps > 0)
    arguments.insert(arguments.end(), {"--steps", std::to_string(options.steps)});
  return RunEngineModule("tiny", arguments);
}

Result<int> RunDistill(const DistillOptions& options) {
  ASSIGN_OR_RETURN(const std::string self, OwnProgram("warpsmith"));
  std::vector<std::string> arguments{"--program=" + self,
                                     "--out=" + options.output,
                                     "--families=" + options.families,
                                     "--device=" + options.device,
                                     "--coordinator=" + options.coordinator,
                                     fmt::format("--seed={}", options.seed),
                                     fmt::format("--width={}", options.width),
                                     fmt::format("--layers={}", options.layers),
                                     fmt::format("--steps={}", options.steps),
                                     "--"};
  arguments.insert(arguments.end(), options.suites.begin(), options.suites.end());
  return RunEngineModule("distill", arguments);
}

}  // namespace warpsmith
