// The task and the attempts of a workspace on a user's machine. They lie outside the workspace, in
// XDG_STATE_HOME/warpsmith/workspaces, under a hash of its path:
//
//   workspace.json    the task and where it is evaluated
//   attempts/*.json   one tool call each, so commands that run at once need no lock
//   cache/            replaces the user's cache where an agent's sandbox makes that read-only
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "policy/agent/core/attempt_log.h"
#include "schema/task.h"

namespace warpsmith {

struct WorkspaceRecord {
  Task task;
  std::string main_file;
  std::string device;
  std::string coordinator;  // The evaluator is local if this is empty.
  std::vector<std::string> against;
  int64_t evaluations = 0;  // The value 0 sets no limit. Release 0.5 has none.
};

[[nodiscard]] Result<std::filesystem::path> RecordFolderOf(const std::filesystem::path& workspace);

// The record of an earlier workspace at this path is renamed and kept.
[[nodiscard]] Status CreateWorkspaceRecord(const std::filesystem::path& workspace,
                                           const WorkspaceRecord& record);
// kInvalidInput: the folder is not a workspace. kCorrupt: the record is damaged.
[[nodiscard]] Result<WorkspaceRecord> LoadWorkspaceRecord(const std::filesystem::path& workspace);

[[nodiscard]] Status SaveAttempt(const std::filesystem::path& workspace, const ToolCall& attempt);
[[nodiscard]] Result<AttemptLog> LoadAttempts(const std::filesystem::path& workspace);

}  // namespace warpsmith
