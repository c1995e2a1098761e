#include "tools/warpsmith/workspace/workspace_record.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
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
constexpr const char* kDigestFile = ".warpsmith/digest";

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

Json DefinitionJson(const WorkspaceRecord& record) {
  Json json{{"format", kWorkspaceFormat}, {"evaluations", record.evaluations}};
  VisitRecord(record, [&](const char* name, const auto& member) {
    json[name] = ToJson(member);
    return true;
  });
  if (const auto& opponent = record.opponent)
    json["opponent"] = {
        {"runs", opponent->runs}, {"source", opponent->source}, {"note", opponent->note}};
  return json;
}

Json RecordJson(const WorkspaceRecord& record) {
  Json json = DefinitionJson(record);
  json["digest"] = record.digest;
  json["imported"] = record.imported;
  return json;
}

Result<WorkspaceRecord> ParseWorkspaceRecord(const std::string& text, const fs::path& file) {
  const Json json = ParseServerJson(text);
  WorkspaceRecord record{.evaluations = CountIn(json, "evaluations"),
                         .digest = TextIn(json, "digest"),
                         .imported = json.contains("imported") && json["imported"] == true};
  if (const Json* opponent = Member(json, "opponent", Json::value_t::object))
    record.opponent =
        Opponent{TextIn(*opponent, "runs"), TextIn(*opponent, "source"), TextIn(*opponent, "note")};
  const auto read = [&](const char* name, auto& member) {
    return json.contains(name) && FromJson(json[name], member).has_value();
  };
  if (CountIn(json, "format") == kWorkspaceFormat && VisitRecord(record, read)) return record;
  return Fail(ErrorCode::kCorrupt, file.string() + " is damaged, or is from a later release");
}

Result<fs::path> WorkspaceStateFolder() {
  const char* state = std::getenv("XDG_STATE_HOME");
  if (state != nullptr && *state == '/') return fs::path(state) / "warpsmith";
  const char* home = std::getenv("HOME");
  if (home != nullptr && *home != '\0') return fs::path(home) / ".local/state/warpsmith";
  return Fail(ErrorCode::kInvalidInput, "set HOME or XDG_STATE_HOME for the workspace's record");
}

Result<fs::path> KnownDefinitionFile(const std::string& digest) {
  ASSIGN_OR_RETURN(const fs::path state, WorkspaceStateFolder());
  return state / "definitions" / (digest + ".json");
}

// No change inside a folder changes the result. A new folder may reuse an inode, but has another
// birth time.
std::string FolderIdentity(const fs::path& folder) {
  struct statx status {};
  if (::statx(AT_FDCWD, folder.c_str(), 0, STATX_INO | STATX_BTIME, &status) != 0) return "";
  return fmt::format("{} {}.{}", status.stx_ino, status.stx_btime.tv_sec, status.stx_btime.tv_nsec);
}

// git may convert a file's line ending.
std::string FirstLineOf(const std::string& text) {
  return text.substr(0, text.find_first_of("\r\n"));
}

}  // namespace

Result<fs::path> RecordFolderOf(const fs::path& workspace) {
  ASSIGN_OR_RETURN(const fs::path state, WorkspaceStateFolder());
  std::error_code error;
  const fs::path real = fs::canonical(workspace, error);
  if (error) return Fail(ErrorCode::kInvalidInput, workspace.string() + ": " + error.message());
  return state / "workspaces" / Sha256Hex(real.string()).substr(0, 16);
}

Result<WorkspaceFiles> CreateWorkspaceRecord(const fs::path& workspace, WorkspaceRecord& record) {
  const std::string line = JsonLine(DefinitionJson(record));
  record.digest = Sha256Hex(line);
  ASSIGN_OR_RETURN(const fs::path known, KnownDefinitionFile(record.digest));
  RETURN_IF_ERROR(WriteFileAtomically(known, JsonLine(RecordJson(record)) + "\n"));
  RETURN_IF_ERROR(ReplaceWorkspaceRecord(workspace, record));
  return WorkspaceFiles{{kDefinitionFile, line + "\n"}, {kDigestFile, record.digest + "\n"}};
}

Status ReplaceWorkspaceRecord(const fs::path& workspace, const WorkspaceRecord& record) {
  ASSIGN_OR_RETURN(const fs::path folder, RecordFolderOf(workspace));
  const fs::path kept = folder.string() + "-" + TimestampName();
  std::error_code error;
  // The folder itself stays, because other commands may wait for its lock.
  for (const char* name : {kWorkspaceFile, "attempts"}) {
    if (!fs::exists(folder / name, error)) continue;
    RETURN_IF_ERROR(MakeDirectories(kept));
    fs::rename(folder / name, kept / name, error);
    if (error) return Fail(ErrorCode::kInvalidInput, folder.string() + ": " + error.message());
  }
  Json json = RecordJson(record);
  json["workspace"] = fs::absolute(workspace, error).string();
  json["folder_identity"] = FolderIdentity(workspace);
  return WriteFileAtomically(folder / kWorkspaceFile, JsonLine(json) + "\n");
}

Result<WorkspaceRecord> LoadWorkspaceRecord(const fs::path& workspace) {
  ASSIGN_OR_RETURN(const fs::path folder, RecordFolderOf(workspace));
  if (IsUnrecordedCopy(workspace))
    return Fail(ErrorCode::kInvalidInput,
                workspace.string() +
                    " has no attempts of this user at this path, because it is a copy or has been "
                    "moved. If it has a best.cu or best.py, pass that file to its ./measure");
  const auto text = ReadFile(folder / kWorkspaceFile);
  if (!text && text.error().code == ErrorCode::kNotFound)
    return Fail(ErrorCode::kInvalidInput,
                workspace.string() +
                    " is not a workspace of this user, or it has been moved without its folder "
                    ".warpsmith; make one with `warpsmith workspace`");
  if (!text) return tl::unexpected(text.error());
  return ParseWorkspaceRecord(*text, folder / kWorkspaceFile);
}

std::string ClaimedDigest(const fs::path& workspace) {
  constexpr size_t kDigits = 64;
  const std::string digest =
      FirstLineOf(ReadFile(workspace / kDigestFile, 2 * kDigits).value_or(""));
  const bool is_digest =
      digest.size() == kDigits && digest.find_first_not_of("0123456789abcdef") == std::string::npos;
  return is_digest ? digest : "";
}

bool IsUnrecordedCopy(const fs::path& workspace) {
  const std::string claimed = ClaimedDigest(workspace);
  const auto folder = RecordFolderOf(workspace);
  if (claimed.empty() || !folder) return false;
  const auto text = ReadFile(*folder / kWorkspaceFile);
  if (std::error_code error; !text) return !fs::exists(*folder / kWorkspaceFile, error);
  const Json json = ParseServerJson(*text);
  const std::string identity = TextIn(json, "folder_identity");
  return TextIn(json, "digest") != claimed && !identity.empty() &&
         identity != FolderIdentity(workspace);
}

Result<WorkspaceRecord> RecordForCopy(const fs::path& workspace) {
  const std::string digest = ClaimedDigest(workspace);
  ASSIGN_OR_RETURN(const fs::path known, KnownDefinitionFile(digest));
  if (const auto text = ReadFile(known)) return ParseWorkspaceRecord(*text, known);
  const fs::path file = workspace / kDefinitionFile;
  const std::string line = FirstLineOf(ReadFile(file).value_or(""));
  if (Sha256Hex(line) != digest)
    return Fail(ErrorCode::kInvalidInput,
                file.string() + " is missing or has been edited; copy the workspace again");
  ASSIGN_OR_RETURN(WorkspaceRecord record, ParseWorkspaceRecord(line, file));
  record.digest = digest;
  record.imported = true;
  return record;
}

Result<UniqueFd> LockWorkspaceRecord(const fs::path& workspace) {
  ASSIGN_OR_RETURN(const fs::path folder, RecordFolderOf(workspace));
  RETURN_IF_ERROR(MakeDirectories(folder));
  const fs::path file = folder / "lock";
  UniqueFd lock(::open(file.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644));
  while (!lock.valid() || ::flock(lock.get(), LOCK_EX) != 0)
    if (!lock.valid() || errno != EINTR)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("{} cannot be locked: {}", file.string(), std::strerror(errno)));
  return lock;
}

Status SaveAttempt(const fs::path& workspace, const ToolCall& attempt,
                   const OpponentTiming& timing) {
  ASSIGN_OR_RETURN(const fs::path folder, RecordFolderOf(workspace));
  Json json = ToJson(attempt);
  if (timing.speedup > 0) {
    json["over_opponent"] = timing.speedup;
    json["comparison"] = ToString(timing.comparison);
  }
  return WriteFileAtomically(folder / "attempts" / (TimestampName() + ".json"),
                             JsonLine(json) + "\n");
}

Result<AttemptLog> LoadAttempts(const fs::path& workspace, const WorkspaceRecord& record) {
  ASSIGN_OR_RETURN(const fs::path folder, RecordFolderOf(workspace));
  std::set<fs::path> files;
  std::error_code error;
  for (fs::directory_iterator at(folder / "attempts", error), end; !error && at != end;
       at.increment(error))
    if (at->path().extension() == ".json") files.insert(at->path());
  AttemptLog attempts(OpponentTitle(record.opponent));
  for (const fs::path& file : files) {
    ASSIGN_OR_RETURN(const std::string text, ReadFile(file));
    const Json json = ParseServerJson(text);
    ToolCall attempt;
    if (!FromJson(json, attempt) || attempt.name.empty())
      return Fail(ErrorCode::kCorrupt, file.string() + " is damaged; delete it to go on");
    OpponentTiming timing;
    if (const Json* speedup = Member(json, "over_opponent", Json::value_t::number_float))
      timing = {speedup->get<double>(),
                ParseWord<Comparison>(TextIn(json, "comparison")).value_or(Comparison::kTie)};
    attempts.Add(attempt, timing);
  }
  return attempts;
}

}  // namespace warpsmith
