// The task and the attempts of a workspace on a user's machine. They lie outside the workspace, in
// XDG_STATE_HOME/warpsmith/workspaces, under a hash of its path:
//
//   workspace.json    the task and where it is evaluated
//   attempts/*.json   one tool call each, with its timing against the opponent
//   lock              held by a command that spends a budget, or that creates the record of a copy
//   cache/            replaces the user's cache where an agent's sandbox makes that read-only
//
// A copy of a workspace gets a record of its own. For that, a workspace carries its definition and
// the definition's digest in .warpsmith/. An agent can edit both, so they never change an existing
// record, and a copy takes the definition from XDG_STATE_HOME/warpsmith/definitions if it is there.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/base/unique_fd.h"
#include "policy/agent/core/attempt_log.h"
#include "policy/agent/workspace_folder.h"
#include "schema/task.h"
#include "tools/warpsmith/workspace/opponent.h"

namespace warpsmith {

constexpr const char* kDefinitionFile = ".warpsmith/definition.json";

struct WorkspaceRecord {
  Task task;
  std::string main_file;
  std::string device;
  std::string coordinator;  // The evaluator is local if this is empty.
  std::vector<std::string> against;
  int64_t evaluations = 0;  // The value 0 sets no limit. Release 0.5 has none.
  std::string digest = {};  // It identifies the definition. Releases up to 0.6 have none.
  bool imported = false;    // The definition came from the workspace's own files.
  std::optional<Opponent> opponent = std::nullopt;
};

[[nodiscard]] Result<std::filesystem::path> RecordFolderOf(const std::filesystem::path& workspace);

// Sets the record's digest, and returns the files of .warpsmith/. The record of an earlier
// workspace at this path is renamed and kept.
[[nodiscard]] Result<WorkspaceFiles> CreateWorkspaceRecord(const std::filesystem::path& workspace,
                                                           WorkspaceRecord& record);
// kInvalidInput: the folder is not a workspace, or IsUnrecordedCopy. kCorrupt: the record is
// damaged.
[[nodiscard]] Result<WorkspaceRecord> LoadWorkspaceRecord(const std::filesystem::path& workspace);

// Returns the digest in the workspace's files, or "".
[[nodiscard]] std::string ClaimedDigest(const std::filesystem::path& workspace);
// Returns whether the folder has a definition, and its path has no record or that of another folder
// with another definition.
[[nodiscard]] bool IsUnrecordedCopy(const std::filesystem::path& workspace);
// Returns the record that such a copy gets. kInvalidInput: its definition is unknown and edited.
[[nodiscard]] Result<WorkspaceRecord> RecordForCopy(const std::filesystem::path& workspace);
// Starts a record without attempts, and keeps an earlier one under another name.
[[nodiscard]] Status ReplaceWorkspaceRecord(const std::filesystem::path& workspace,
                                            const WorkspaceRecord& record);

// Waits until no other process holds the record's lock. Closing the descriptor releases it.
[[nodiscard]] Result<UniqueFd> LockWorkspaceRecord(const std::filesystem::path& workspace);

[[nodiscard]] Status SaveAttempt(const std::filesystem::path& workspace, const ToolCall& attempt,
                                 const OpponentTiming& timing);
[[nodiscard]] Result<AttemptLog> LoadAttempts(const std::filesystem::path& workspace,
                                              const WorkspaceRecord& record);

}  // namespace warpsmith
