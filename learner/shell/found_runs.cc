#include "learner/shell/found_runs.h"

#include <algorithm>

#include "common/runtime/log.h"
#include "learner/shell/checkpoints.h"

namespace warpsmith {

FoundRuns::FoundRuns(std::filesystem::path directory) : directory_(std::move(directory)) {
  for (const auto& path : CheckpointFolder::OpenRuns(directory_)) {
    auto folder = CheckpointFolder::Open(path);
    if (!folder) {
      LogError("checkpoints_unreadable",
               {{"path", path.string()}, {"why", folder.error().message}});
      continue;
    }
    for (const std::string& why : folder->broken()) LogError("checkpoint_broken", {{"why", why}});
    if (folder->newest()) found_.push_back(folder->State());
  }
}

Status FoundRuns::Admit(RunId run, uint64_t incarnation) {
  const bool known = !opened_.insert(run).second ||
                     std::any_of(found_.begin(), found_.end(),
                                 [&](const auto& state) { return state.run == run; });
  std::error_code ignored;
  if (!known && std::filesystem::exists(FolderOf(run), ignored)) {
    // The coordinator was told that there is nothing, and begins where nothing is.
    const auto folder = CheckpointFolder::Open(FolderOf(run));
    if (folder && folder->newest() && !folder->finished())
      return Fail(ErrorCode::kCorrupt, FolderOf(run).string() +
                                           " with its checkpoints was missing when this learner "
                                           "started; restart the learner to resume from them");
  }
  // Numbers of incarnations only grow, and what was found is of earlier processes.
  const bool impossible = std::any_of(found_.begin(), found_.end(), [&](const auto& state) {
    return state.run == run && state.version.incarnation >= incarnation;
  });
  if (!impossible) return {};
  ASSIGN_OR_RETURN(CheckpointFolder folder, CheckpointFolder::Open(FolderOf(run)));
  RETURN_IF_ERROR(folder.SetAside());
  return Fail(ErrorCode::kCorrupt,
              FolderOf(run).string() +
                  " held checkpoints of another coordinator, or of one that has lost its store, "
                  "and was moved aside; start the learner again");
}

void FoundRuns::Forget(RunId run) {
  const auto ended = std::erase_if(found_, [&](const auto& s) { return s.run == run; });
  if (ended == 0) return;
  auto folder = CheckpointFolder::Open(FolderOf(run));
  const Status marked = folder ? folder->MarkFinished() : tl::unexpected(folder.error());
  // Found once more by the next process, and forgotten then.
  if (!marked) LogWarn("finish_not_marked", {{"why", marked.error().message}});
}

std::filesystem::path FoundRuns::FolderOf(RunId run) const {
  return CheckpointFolder::PathOf(directory_, run);
}

}  // namespace warpsmith
