#include "coordinator/shell/store_care.h"

#include <fmt/format.h>

#include <algorithm>
#include <system_error>

#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "coordinator/shell/database.h"
#include "coordinator/shell/sqlite_blobs.h"
#include "coordinator/shell/sqlite_payloads.h"
#include "coordinator/shell/sqlite_records.h"
#include "coordinator/shell/sqlite_schema.h"
#include "coordinator/shell/sqlite_task_packs.h"
#include "coordinator/shell/store_identity.h"
#include "coordinator/shell/store_transfer.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr const char* kStore = "store.sqlite";
// SQLite's own names for what belongs to a file.
constexpr const char* kParts[] = {"", "-wal", "-shm"};
constexpr int64_t kFirstWithRecords = 3;  // format
constexpr int64_t kFirstWithTasks = 5;
constexpr int64_t kFirstWithChecksums = 10;
constexpr int64_t kFirstWithTaskPacks = 11;
// Numbers that a restore leaves out: a store that is lost may have given them since its backup, and
// who still asks for one must not be told of another's job, nor a learner be given another's
// stream.
constexpr HighestNumbers kLeftOut = {.run = 100'000, .job = 1'000'000'000, .learner = 100'000};

Status Exists(const fs::path& file) {
  std::error_code none;
  if (fs::file_size(file, none) > 0 && !none) return {};
  return Fail(ErrorCode::kNotFound, "there is no store at " + file.string());
}

// A copy in the making goes when this does.
struct Unfinished {
  fs::path path;
  ~Unfinished() {
    std::error_code ignored;
    fs::remove(path, ignored);
  }
};

Result<int64_t> FormatOf(Database& database, const fs::path& file) {
  ASSIGN_OR_RETURN(const auto format, database.Find("PRAGMA user_version"));
  if (format >= 1 && format <= kSchemaVersion) return *format;
  return Fail(
      ErrorCode::kInvalidInput,
      fmt::format("{} is not a coordinator's store, or is from a later release", file.string()));
}

template <typename Message>
Status CheckPayloads(Database& database, const std::string& table, const auto& damaged) {
  const std::string sql = "SELECT payload, checksum, run FROM " + table;
  return database.Each(sql.c_str(), [&](const Row& row) {
    if (!ReadPayload<Message>(row, table))
      damaged(fmt::format("one of the {} of run {}", table, row.Id(2)));
  });
}

// One whole file of `store` and the log beside it; then reads all of that.
Status CopyStore(const fs::path& store, const fs::path& to) {
  std::error_code none;
  fs::remove(to, none);
  {
    ASSIGN_OR_RETURN(const auto database, Database::Open(store.string(), true));
    RETURN_IF_ERROR(database->Run("VACUUM INTO ?", to.string()));
  }
  return CheckStore(to);
}

Status MarkAsBackup(const fs::path& copy) {
  ASSIGN_OR_RETURN(const auto database, Database::Open(copy.string(), false));
  return database->Run("INSERT OR REPLACE INTO meta VALUES ('backup', 1)");
}

Result<HighestNumbers> HighestOf(const fs::path& store) {
  RETURN_IF_ERROR(Exists(store));
  ASSIGN_OR_RETURN(const auto database, Database::Open(store.string(), true));
  return ReadHighest(*database);
}

// Makes a copy the successor of whatever is or was in the folder.
Result<StoreIdentity> Succeed(const fs::path& copy, const fs::path& directory,
                              const HighestNumbers& used) {
  ASSIGN_OR_RETURN(const auto database, Database::Open(copy.string(), false));
  ASSIGN_OR_RETURN(const StoreMeta meta, ReadStoreMeta(*database));
  // Grants of epochs that the backup does not know may still be out there, also of another folder.
  const StoreIdentity before =
      ReadStoreIdentity(directory).value_or(std::nullopt).value_or(StoreIdentity{});
  ASSIGN_OR_RETURN(const HighestNumbers own, ReadHighest(*database));
  const HighestNumbers replaced = HighestOf(directory / kStore).value_or(own);
  const StoreIdentity identity{
      meta.identity.cluster,
      std::max({meta.identity.epoch, before.epoch, EpochBeforeTheFirst()}),
      {std::max({own.run, replaced.run, before.highest.run, used.run}) + kLeftOut.run,
       std::max({own.job, replaced.job, before.highest.job, used.job}) + kLeftOut.job,
       std::max({own.learner, replaced.learner, before.highest.learner, used.learner}) +
           kLeftOut.learner}};
  RETURN_IF_ERROR(database->Run(
      "INSERT OR REPLACE INTO meta VALUES ('epoch', ?1), ('lost_epoch', ?1), ('last_run', ?2), "
      "('last_job', ?3), ('lost_learner', ?4)",
      identity.epoch, identity.highest.run, identity.highest.job, identity.highest.learner));
  RETURN_IF_ERROR(database->Run("DELETE FROM meta WHERE key = 'backup'"));
  return identity;
}

// Moves a store out of the way, to where nothing is lost for it.
Result<fs::path> PutAside(const fs::path& store) {
  const auto any_at = [](const fs::path& path) {
    std::error_code none;
    return std::ranges::any_of(
        kParts, [&](const char* part) { return fs::exists(path.string() + part, none); });
  };
  if (!any_at(store)) return fs::path();
  fs::path aside = store.string() + ".replaced";
  for (int i = 2; any_at(aside); ++i) aside = fmt::format("{}.replaced-{}", store.string(), i);
  for (const char* part : kParts) {
    const fs::path old = store.string() + part;
    std::error_code error;
    if (fs::exists(old, error)) fs::rename(old, aside.string() + part, error);
    if (error) return Fail(ErrorCode::kInternal, "move " + old.string() + ": " + error.message());
  }
  return aside;
}

}  // namespace

Status CheckStore(const fs::path& file) {
  RETURN_IF_ERROR(Exists(file));
  ASSIGN_OR_RETURN(const auto database, Database::Open(file.string(), true));
  ASSIGN_OR_RETURN(const int64_t format, FormatOf(*database, file));
  std::string problems;
  RETURN_IF_ERROR(database->Each("PRAGMA integrity_check(10)", [&](const Row& row) {
    if (row.Text(0) != "ok") problems += "\n  " + row.Text(0);
  }));
  size_t broken = 0;
  const auto damaged = [&](const std::string& what) {
    if (++broken <= 10) problems += "\n  " + what;
  };
  // Each is read inside the statement that lists it, and so as of one moment: what a coordinator
  // deletes meanwhile is not missing.
  if (format >= kFirstWithRecords)
    RETURN_IF_ERROR(database->Each("SELECT job, place FROM records", [&](const Row& row) {
      if (!ReadRecord(*database, row.Id(0), row.Int(1)))
        damaged(fmt::format("the record of job {}, index {}", row.Id(0), row.Int(1)));
    }));
  if (format >= kFirstWithTasks)
    RETURN_IF_ERROR(database->Each("SELECT task, digest, payload FROM tasks", [&](const Row& row) {
      if (Sha256Hex(row.Text(2)) != row.Text(1)) damaged(fmt::format("task {}", row.Int(0)));
    }));
  if (format >= kFirstWithChecksums) {
    RETURN_IF_ERROR(CheckPayloads<RunSpec>(*database, "specs", damaged));
    RETURN_IF_ERROR(CheckPayloads<RunSpec>(*database, "summaries", damaged));
    RETURN_IF_ERROR(CheckPayloads<Trajectory>(*database, "trajectories", damaged));
    RETURN_IF_ERROR(CheckPayloads<CheckpointDurable>(*database, "checkpoints", damaged));
  }
  if (format >= kFirstWithTaskPacks)
    RETURN_IF_ERROR(database->Each("SELECT pack FROM task_packs", [&](const Row& row) {
      if (!ReadTaskPack(*database, row.Int(0))) damaged(fmt::format("task pack {}", row.Int(0)));
    }));
  if (broken > 10) problems += fmt::format("\n  and {} more", broken - 10);
  if (problems.empty()) return {};
  return Fail(ErrorCode::kCorrupt, file.string() + " is damaged; restore a backup:" + problems);
}

Status BackUpStore(const std::string& location, const fs::path& to) {
  const fs::path store = fs::path(location) / kStore;
  if (!IsPostgresUrl(location)) RETURN_IF_ERROR(Exists(store));
  std::error_code none;
  if (fs::exists(to, none))
    return Fail(ErrorCode::kInvalidInput, to.string() + " already exists: name a new file");
  if (to.has_parent_path()) RETURN_IF_ERROR(MakeDirectories(to.parent_path()));
  const Unfinished copy{to.string() + ".part"};
  if (IsPostgresUrl(location)) {
    fs::remove(copy.path, none);
    RETURN_IF_ERROR(CopyStoreFromPostgres(location, copy.path));
    RETURN_IF_ERROR(CheckStore(copy.path));
  } else {
    RETURN_IF_ERROR(CopyStore(store, copy.path));
  }
  RETURN_IF_ERROR(MarkAsBackup(copy.path));
  return CommitFile(copy.path, to);
}

Result<fs::path> RestoreStore(const fs::path& backup, const fs::path& directory,
                              const HighestNumbers& used) {
  RETURN_IF_ERROR(CheckStore(backup));
  RETURN_IF_ERROR(MakeDirectories(directory));
  ASSIGN_OR_RETURN(const UniqueFd lock, LockDirectory(directory, "coordinator"));
  const fs::path store = directory / kStore;
  const Unfinished copy{store.string() + ".part"};
  RETURN_IF_ERROR(CopyStore(backup, copy.path));
  ASSIGN_OR_RETURN(const StoreIdentity identity, Succeed(copy.path, directory, used));
  ASSIGN_OR_RETURN(const fs::path aside, PutAside(store));
  RETURN_IF_ERROR(CommitFile(copy.path, store));
  RETURN_IF_ERROR(WriteStoreIdentity(directory, identity));
  return aside;
}

Status RestoreStoreToPostgres(const fs::path& backup, const fs::path& directory,
                              const std::string& url, const HighestNumbers& used) {
  ASSIGN_OR_RETURN(const TempDirectory scratch, TempDirectory::Make("restore"));
  if (const auto known = ReadStoreIdentity(directory).value_or(std::nullopt))
    RETURN_IF_ERROR(WriteStoreIdentity(scratch.path(), *known));
  RETURN_IF_ERROR(RestoreStore(backup, scratch.path(), used));
  RETURN_IF_ERROR(MoveStoreToPostgres(scratch.path(), url));
  return {};
}

}  // namespace warpsmith
