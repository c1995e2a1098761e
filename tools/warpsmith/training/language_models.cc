// warpsmith export, which runs a module of the package in engine/.
#include <fmt/format.h>

#include "common/client/client.h"
#include "common/runtime/files.h"
#include "learner/shell/checkpoints.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/terminal/table.h"
#include "tools/warpsmith/training/engine_module.h"

namespace warpsmith {
namespace {

// Returns why the run has failed, or "" if it has not or if its cluster does not answer.
std::string FailureOf(const ExportModelOptions& options) {
  // `warpsmith up` keeps the coordinator's address beside the learner's folder.
  const std::string address =
      ReadFile(std::filesystem::path(options.learner_directory) / "../address").value_or("");
  const auto status =
      Client::Connect(address.substr(0, address.find('\n'))).and_then([&](Client client) {
        return client.Ask<RunStatus>(GetRun{RunId(options.run)}, std::chrono::seconds(2));
      });
  if (!status || status->state != RunState::kFailed) return "";
  return fmt::format("run {} failed after {} steps: {}", options.run, status->version.step,
                     Printable(status->problem));
}

}  // namespace

Result<int> RunExportModel(const ExportModelOptions& options) {
  const auto folder = CheckpointFolder::PathOf(options.learner_directory, RunId(options.run));
  const auto weights =
      CheckpointFolder::NewestWeights(options.best ? CheckpointFolder::BestOf(folder) : folder);
  if (const std::string failure = FailureOf(options); !failure.empty()) {
    if (!weights || weights->stem().string().ends_with(".0"))
      return Fail(ErrorCode::kInvalidInput, failure + "\nIt has no trained weights to export.");
    fmt::print(stderr, "warning: {}\nThe export has the weights of version {}.\n", failure,
               weights->stem().string());
  }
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

}  // namespace warpsmith
