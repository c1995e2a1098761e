#include "tools/warpsmith/workspace/workspace_record.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <set>
#include <utility>

#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "common/serving/core/reply_json.h"
#include "common/wire/from_json.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr int kWorkspaceFormat = 1;
constexpr const char* kWorkspaceFile = "workspace.json";

// Later names sort after earlier ones.
std::string TimestampName() {
  const std::chrono::nanoseconds now = std::chrono::system_clock::now().time_since_epoch();
  return fmt::format("{:020}-{}", now.count(), getpid());
}

template <typename Record, typename Visit>
bool VisitRecord(Record& record, const Visit& visit) {
  return visit("task", record.task) && visit("main_file", record.main_file) &&
         visit("device", record.device) && visit("coordinator", record.coordinator) &&
         visit("against", record.against);
}

}  // namespace

Result<fs::path> RecordFolderOf(const fs::path& workspace) {
  const char* state = std::getenv("XDG_STATE_HOME");
  const char* home = std::getenv("HOME");
  const bool has_state = state != nullptr && *state == '/';
  if (!has_state && (home == nullptr || *home == '\0'))
    return Fail(ErrorCode::kInvalidInput, "set HOME or XDG_STATE_HOME for the workspace's record");
  std::error_code error;
  const fs::path real = fs::canonical(workspace, error);
  if (error) return Fail(ErrorCode::kInvalidInput, workspace.string() + ": " + error.message());
  return (has_state ? fs::path(state) : fs::path(home) / ".local/state") / "warpsmith/workspaces" /
         Sha256Hex(real.string()).substr(0, 16);
}

Status CreateWorkspaceRecord(const fs::path& workspace, const WorkspaceRecord& record) {
  ASSIGN_OR_RETURN(const fs::path folder, RecordFolderOf(workspace));
  std::error_code error;
  if (fs::exists(folder, error)) fs::rename(folder, folder.string() + "-" + TimestampName(), error);
  if (error) return Fail(ErrorCode::kInvalidInput, folder.string() + ": " + error.message());
  Json json{{"format", kWorkspaceFormat},
            {"workspace", fs::absolute(workspace, error).string()},
            {"evaluations", record.evaluations}};
  VisitRecord(record, [&](const char* name, const auto& member) {
    json[name] = ToJson(member);
    return true;
  });
  return WriteFileAtomically(folder / kWorkspaceFile, JsonLine(json) + "\n");
}

Result<WorkspaceRecord> LoadWorkspaceRecord(const fs::path& workspace) {
  ASSIGN_OR_RETURN(const fs::path folder, RecordFolderOf(workspace));
  const auto text = ReadFile(folder / kWorkspaceFile);
  if (!text && text.error().code == ErrorCode::kNotFound)
    return Fail(ErrorCode::kInvalidInput,
                workspace.string() +
                    " is not a workspace of this user, or it has been moved; make one with "
                    "`warpsmith workspace`");
  if (!text) return tl::unexpected(text.error());
  const Json json = ParseServerJson(*text);
  WorkspaceRecord record{.evaluations = CountIn(json, "evaluations")};
  const auto read = [&](const char* name, auto& member) {
    return json.contains(name) && FromJson(json[name], member).has_value();
  };
  if (CountIn(json, "format") == kWorkspaceFormat && VisitRecord(record, read)) return record;
  return Fail(ErrorCode::kCorrupt,
              (folder / kWorkspaceFile).string() + " is damaged, or is from a later release");
}

Status SaveAttempt(const fs::path& workspace, const ToolCall& attempt) {
  ASSIGN_OR_RETURN(const fs::path folder, RecordFolderOf(workspace));
  return WriteFileAtomically(folder / "attempts" / (TimestampName() + ".json"),
                             JsonLine(ToJson(attempt)) + "\n");
}

Result<AttemptLog> LoadAttempts(const fs::path& workspace) {
  ASSIGN_OR_RETURN(const fs::path folder, RecordFolderOf(workspace));
  std::set<fs::path> files;
  std::error_code error;
  for (fs::directory_iterator at(folder / "attempts", error), end; !error && at != end;
       at.increment(error))
    if (at->path().extension() == ".json") files.insert(at->path());
  AttemptLog attempts;
  for (const fs::path& file : files) {
    ASSIGN_OR_RETURN(const std::string text, ReadFile(file));
    ToolCall attempt;
    if (!FromJson(ParseServerJson(text), attempt) || attempt.name.empty())
      return Fail(ErrorCode::kCorrupt, file.string() + " is damaged; delete it to go on");
    attempts.Add(attempt);
  }
  return attempts;
}

}  // namespace warpsmith
