#include "learner/shell/export_store.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "common/runtime/python_command.h"
#include "common/runtime/run_to_end.h"
#include "common/runtime/transferred_folder.h"
#include "learner/shell/checkpoints.h"
#include "learner/shell/model_export.h"

namespace warpsmith {
namespace {

constexpr const char* kExportsFolder = "exports";
constexpr const char* kExportedModel = "model";
constexpr size_t kMaxExportErrorBytes = 2000;

Result<ExportState> WriteExport(const std::filesystem::path& directory,
                                const std::filesystem::path& folder, const PrepareExport& request,
                                const WriteModel& write, const FetchRun& fetch,
                                const std::stop_token& stop) {
  const CheckpointChoice choice{request.run, request.best, request.step};
  if (fetch) RETURN_IF_ERROR(fetch(choice, stop));
  const auto weights = WeightsToExport(directory, choice);
  if (!weights && weights.error().code == ErrorCode::kNotFound)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the learner has no checkpoint of run {}", request.run.value()));
  if (!weights) return tl::unexpected(weights.error());
  RETURN_IF_ERROR(MakeDirectories(folder));
  RETURN_IF_ERROR(write(weights->path, folder / kExportedModel, request.merge, stop));
  ASSIGN_OR_RETURN(const auto names, ListFilesBelow(folder / kExportedModel));
  ASSIGN_OR_RETURN(auto files, DescribeFiles(folder / kExportedModel, names));
  if (files.empty()) return Fail(ErrorCode::kInternal, "the export wrote no file");
  LogInfo("model_exported", {{"run", request.run}, {"version", weights->path.stem().string()}});
  return ExportState{weights->path.stem().string(), std::move(files)};
}

bool IsComplete(const std::shared_future<Result<ExportState>>& result) {
  return result.wait_for(Duration::zero()) == std::future_status::ready;
}

}  // namespace

Status WriteModelWithEngine(const std::filesystem::path& weights, const std::filesystem::path& out,
                            bool merge, const std::stop_token& stop) {
  constexpr int kBadInputStatus = 2;
  SubprocessOptions command = EngineCommand("export", {weights, out});
  if (merge) command.argv.emplace_back("--merge");
  command.stdout_path = "/dev/null";
  const auto exit =
      RunToEnd(command, {.capture = {2}, .stop = [&] { return stop.stop_requested(); }});
  if (stop.stop_requested()) return Fail(ErrorCode::kInternal, "the export was stopped");
  if (!exit) return tl::unexpected(exit.error());
  if (exit->status == 0) return {};
  std::string errors = exit->captured.at(2);
  while (errors.ends_with('\n')) errors.pop_back();
  errors = errors.substr(errors.rfind('\n') + 1, kMaxExportErrorBytes);
  if (exit->signal != 0) errors = fmt::format("signal {}; it may lack memory", exit->signal);
  return Fail(exit->status == kBadInputStatus ? ErrorCode::kInvalidInput : ErrorCode::kInternal,
              "the learner's export failed: " + errors);
}

ExportStore::ExportStore(std::filesystem::path directory, WriteModel write, FetchRun fetch)
    : directory_(std::move(directory)), write_(std::move(write)), fetch_(std::move(fetch)) {
  std::error_code ignored;
  std::filesystem::remove_all(directory_ / kExportsFolder, ignored);
  RemoveAbandonedPins(directory_);
}

Result<ExportState> ExportStore::Prepare(TimePoint now, const PrepareExport& request) {
  if (!exports_.contains(request.key)) {
    if (exports_.size() >= kMaxExports)
      return Fail(ErrorCode::kExhausted,
                  fmt::format("the learner is busy with {} exports: try again later", kMaxExports));
    Entry& added = exports_[request.key];
    added.folder = directory_ / kExportsFolder / std::to_string(++last_number_);
    std::packaged_task<Result<ExportState>(std::stop_token)> task(
        std::bind_front(WriteExport, directory_, added.folder, request, write_, fetch_));
    added.result = task.get_future();
    added.writer = std::jthread(std::move(task));
  }
  Entry& entry = exports_.at(request.key);
  entry.used = now;
  return IsComplete(entry.result) ? entry.result.get() : ExportState();
}

Result<ExportBytes> ExportStore::Read(TimePoint now, const ReadExport& request) {
  const auto found = exports_.find(request.key);
  if (found == exports_.end() || !IsComplete(found->second.result))
    return Fail(ErrorCode::kNotFound,
                "the export is gone, because it expired or the learner restarted: export again");
  Entry& entry = found->second;
  entry.used = now;
  const Result<ExportState>& state = entry.result.get();
  if (!state || request.file >= state->files.size())
    return Fail(ErrorCode::kInvalidInput, "the export has no such file");
  ASSIGN_OR_RETURN(
      std::string bytes,
      ReadChunk(entry.folder / kExportedModel / state->files[request.file].name, request.offset));
  return ExportBytes{std::move(bytes)};
}

void ExportStore::Discard(const std::string& key) {
  const auto found = exports_.find(key);
  if (found == exports_.end()) return;
  const std::filesystem::path folder = found->second.folder;
  exports_.erase(found);  // This stops the writer.
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
}

void ExportStore::Expire(TimePoint now) {
  std::vector<std::string> idle;
  for (const auto& [key, entry] : exports_)
    if (now - entry.used >= kIdleLimit) idle.push_back(key);
  for (const std::string& key : idle) Discard(key);
  RemoveAbandonedPins(directory_);
}

}  // namespace warpsmith
