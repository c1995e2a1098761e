// warpsmith export, which runs a module of the package in engine/, here or at the learner.
#include <fmt/format.h>

#include "common/client/client.h"
#include "common/client/transfers.h"
#include "common/objects/object_store.h"
#include "common/runtime/files.h"
#include "common/runtime/signals.h"
#include "learner/shell/model_export.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/terminal/table.h"
#include "tools/warpsmith/training/engine_module.h"
#include "tools/warpsmith/training/kept_checkpoints.h"

namespace warpsmith {
namespace {

// Returns why the run has failed, or "" if it has not or if its cluster does not answer.
std::string FailureOf(const Result<RunStatus>& status) {
  if (!status || status->state != RunState::kFailed) return "";
  return fmt::format("run {} failed after {} steps: {}", status->run.value(), status->version.step,
                     Printable(status->problem));
}

tl::unexpected<Error> NothingTrained(const std::string& failure) {
  return Fail(ErrorCode::kInvalidInput, failure + "\nIt has no trained weights to export.");
}

void WarnOfFailure(const std::string& failure, const std::string& version) {
  if (!failure.empty())
    fmt::print(stderr, "warning: {}\nThe export has the weights of version {}.\n", failure,
               version);
}

Result<int> ExportHere(const ExportModelOptions& options, const std::string& output) {
  const auto weights =
      WeightsToExport(options.learner_directory, {RunId(options.run), options.best, options.step});
  // `warpsmith up` keeps the coordinator's address beside the learner's folder.
  const std::string address =
      ReadFile(std::filesystem::path(options.learner_directory) / "../address").value_or("");
  const std::string failure =
      FailureOf(Client::Connect(address.substr(0, address.find('\n'))).and_then([&](Client client) {
        return client.Ask<RunStatus>(GetRun{RunId(options.run)}, std::chrono::seconds(2));
      }));
  if (!failure.empty() && !options.step &&
      (!weights || weights->path.stem().string().ends_with(".0")))
    return NothingTrained(failure);
  if (!weights && weights.error().code == ErrorCode::kNotFound)
    return CheckpointsAreElsewhere(weights.error());
  if (!weights) return tl::unexpected(weights.error());
  WarnOfFailure(failure, weights->path.stem());
  if (options.best)
    RETURN_IF_ERROR(
        WriteStdout(fmt::format("best checkpoint: version {}\n", weights->path.stem().string())));
  std::vector<std::string> arguments{weights->path, output};
  if (options.merge) arguments.emplace_back("--merge");
  ASSIGN_OR_RETURN(const int status, RunEngineModule("export", arguments));
  const std::string version = weights->path.stem();
  if (status == 0)
    fmt::print(stderr, "exported step {} of run {} to {}\n", version.substr(version.find('.') + 1),
               options.run, output);
  return status;
}

Result<int> ExportAtLearner(const ExportModelOptions& options, const std::string& output) {
  const StopSignals signals;
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  const RunId run(options.run);
  const auto status = client.Ask<RunStatus>(GetRun{run});
  // A deleted run keeps its weights.
  if (!status && status.error().code != ErrorCode::kNotFound) return tl::unexpected(status.error());
  const std::string failure = FailureOf(status);
  if (!failure.empty() && !options.step && status->version.step == 0)
    return NothingTrained(failure);
  ASSIGN_OR_RETURN(
      const std::string version,
      DownloadExport(
          client, {.run = run, .best = options.best, .merge = options.merge, .step = options.step},
          output, [&] { return signals.requested(); }));
  WarnOfFailure(failure, version);
  return PrintResult(fmt::format("downloaded version {} of run {} to {}\n", Printable(version),
                                 options.run, output));
}

Result<int> ExportToObjectStore(ExportModelOptions options) {
  const std::string url = options.output;
  ASSIGN_OR_RETURN(const ObjectStore objects, ObjectStore::Open(url));
  // This object marks an interrupted export, which the same command continues.
  const std::string mark = ".incomplete-export";
  ASSIGN_OR_RETURN(auto present, objects.List(""));
  const bool was_interrupted = std::erase(present, mark) > 0;
  if (!present.empty() && !was_interrupted)
    return Fail(ErrorCode::kInvalidInput, url + " is not empty");
  ASSIGN_OR_RETURN(const TempDirectory scratch, TempDirectory::Make("export"));
  options.output = scratch.path() / "model";
  ASSIGN_OR_RETURN(const int status, RunExportModel(options));
  if (status != 0) return status;
  RETURN_IF_ERROR(objects.Put("/dev/null", mark));
  RETURN_IF_ERROR(objects.Put(options.output, ""));
  // The interrupted export may have been of another model, whose other files must not stay.
  std::erase_if(present, [&](const std::string& name) {
    std::error_code absent;
    return std::filesystem::exists(scratch.path() / "model" / name, absent);
  });
  present.push_back(mark);
  RETURN_IF_ERROR(objects.Remove(present));
  return PrintResult("uploaded the model to " + url + "\n");
}

}  // namespace

Result<int> RunExportModel(const ExportModelOptions& options) {
  if (IsObjectUrl(options.output)) return ExportToObjectStore(options);
  const std::string output =
      options.output.empty() ? fmt::format("run-{}-model", options.run) : options.output;
  return AsksLearner(options.coordinator, options.learner_directory)
             ? ExportAtLearner(options, output)
             : ExportHere(options, output);
}

}  // namespace warpsmith
