// One connection serves both writes and checkpoints. A second would raise the throughput, but
// complicate recovery from a full disk. Pages have the default size, because larger ones would
// double the bytes of each small commit.
#include "coordinator/shell/sqlite_store.h"

#include <fmt/format.h>

#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "coordinator/shell/file_system.h"
#include "coordinator/shell/sqlite.h"
#include "coordinator/shell/sqlite_schema.h"
#include "coordinator/shell/store_identity.h"

namespace warpsmith {
namespace {

class SqliteBackend : public StoreBackend {
 public:
  SqliteBackend(std::filesystem::path path, UniqueFd lock, std::unique_ptr<SqliteDatabase> database)
      : path_(std::move(path)), lock_(std::move(lock)), database_(std::move(database)) {}

  Result<Database*> RaiseEpoch() override {
    RETURN_IF_ERROR(database_->Run("UPDATE meta SET value = value + 1 WHERE key = 'epoch'"));
    // Where no store was before, a backup is one from now on.
    RETURN_IF_ERROR(database_->Run("DELETE FROM meta WHERE key = 'backup'"));
    return database_.get();
  }

  Status Began(const Snapshot& snapshot) override {
    RETURN_IF_ERROR(WriteStoreIdentity(path_.parent_path(),
                                       {snapshot.cluster, snapshot.epoch, snapshot.highest}));
    files_ = FilesInPlace(path_);
    return database_->DeferCheckpoints();
  }

  Status Commit(const std::function<Status(Database&)>& write) override {
    RETURN_IF_ERROR(files_.Check());
    if (!committed_) {
      if (Status status = Transact(write); !status) {
        // A full disk may have rolled back by itself; then there is nothing to roll back.
        (void)database_->Execute("ROLLBACK");
        return status;
      }
      committed_ = true;
      RETURN_IF_ERROR(files_.Check());
    }
    committed_ = false;
    return {};
  }

  bool IsInDoubt() const override { return committed_; }
  void Idle() override { database_->CheckpointIfDue(); }
  int64_t BytesOf(const StoreLimit& limit) const override {
    return limit.BytesIn(path_.parent_path());
  }
  Result<std::unique_ptr<Database>> OpenReader() const override {
    return SqliteDatabase::Open(path_.string(), true);
  }

  std::atomic<int64_t> limit_bytes = 0;

 private:
  Status Transact(const std::function<Status(Database&)>& write) {
    Database& db = *database_;
    if (const int64_t limit = limit_bytes; limit != limit_in_force_) {
      ASSIGN_OR_RETURN(const auto page_bytes, db.Find("PRAGMA page_size"));
      RETURN_IF_ERROR(db.Execute(
          fmt::format("PRAGMA max_page_count = {}", limit > 0 ? limit / *page_bytes : INT32_MAX)));
      limit_in_force_ = limit;
    }
    RETURN_IF_ERROR(db.Run("BEGIN IMMEDIATE"));
    RETURN_IF_ERROR(write(db));
    return db.Run("COMMIT");
  }

  const std::filesystem::path path_;
  const UniqueFd lock_;
  const std::unique_ptr<SqliteDatabase> database_;
  FilesInPlace files_;
  bool committed_ = false;  // but it is not known yet into which file
  int64_t limit_in_force_ = -1;
};

Status CheckIdentity(Database& db, const std::filesystem::path& path, const StoreIdentity& before) {
  ASSIGN_OR_RETURN(const StoreMeta meta, ReadStoreMeta(db));
  if (meta.identity.cluster != before.cluster)
    return Fail(ErrorCode::kCorrupt,
                fmt::format("{}: is the store of cluster {}, but this directory belongs to cluster "
                            "{}: put its store back, or adopt this one with `warpsmith restore`",
                            path.string(), meta.identity.cluster, before.cluster));
  if (meta.backup || meta.identity.epoch < before.epoch)
    return Fail(ErrorCode::kCorrupt,
                fmt::format("{0}: is an older copy of this directory's store, or has lost {0}-wal: "
                            "put the current files back; to continue without the newer data, run "
                            "`warpsmith restore {0} --directory {1}`",
                            path.string(), path.parent_path().string()));
  return {};
}

}  // namespace

Status PrepareSqliteTables(Database& db, const std::filesystem::path& file) {
  ASSIGN_OR_RETURN(const auto found, db.Find("PRAGMA user_version"));
  const int64_t version = *found;
  if (version == kSchemaVersion) return {};
  if (version > kSchemaVersion || version < 0)
    return Fail(ErrorCode::kCorrupt,
                fmt::format("{}: has format {}, this release reads {} and earlier ones: use the "
                            "release that wrote it",
                            file.string(), version, kSchemaVersion));
  RETURN_IF_ERROR(db.Execute("BEGIN IMMEDIATE"));
  if (version > 0) {
    for (int64_t from = version; from < kSchemaVersion; ++from)
      for (const char* sql : kMigrations[from - 1]) RETURN_IF_ERROR(db.Execute(sql));
    RETURN_IF_ERROR(db.Execute(fmt::format("PRAGMA user_version = {}", kSchemaVersion)));
    RETURN_IF_ERROR(db.Execute("COMMIT"));
    LogInfo("store_migrated", {{"path", file.string()}, {"from", version}, {"to", kSchemaVersion}});
    return {};
  }
  for (const char* sql : kAllTables) RETURN_IF_ERROR(db.Execute(sql));
  RETURN_IF_ERROR(db.Run("INSERT INTO meta VALUES ('epoch', ?)", EpochBeforeTheFirst()));
  RETURN_IF_ERROR(db.Run("INSERT INTO meta VALUES ('cluster', ?)", NewClusterName()));
  RETURN_IF_ERROR(db.Execute(fmt::format("PRAGMA user_version = {}", kSchemaVersion)));
  return db.Execute("COMMIT");
}

Result<std::unique_ptr<SqliteStore>> SqliteStore::Open(const std::filesystem::path& directory,
                                                       StoreOptions options) {
  RETURN_IF_ERROR(MakeDirectories(directory));
  const std::filesystem::path path = directory / "store.sqlite";
  if (const FileSystem mount = FileSystemOf(directory);
      mount.kind == FileSystem::Kind::kNetworkWithoutLocks)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{} is on {}, whose locks do not exclude other hosts, so two "
                            "coordinators could corrupt the store: use a local disk, or mount it "
                            "with locks",
                            directory.string(), mount.description));
  ASSIGN_OR_RETURN(UniqueFd lock, LockDirectory(directory, "coordinator"));
  ASSIGN_OR_RETURN(const auto identity, ReadStoreIdentity(directory));
  std::error_code none;
  const auto bytes = std::filesystem::file_size(path, none);
  if (identity && (none || bytes == 0) && std::filesystem::exists(directory / kMovedStore))
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("the store of {} has moved to PostgreSQL: set `database`", directory.string()));
  if (identity && (none || bytes == 0))
    return Fail(
        ErrorCode::kCorrupt,
        fmt::format("{}: the store of cluster {} is gone: put it back, or restore a backup "
                    "with `warpsmith restore`; to start with an empty store, remove {}",
                    path.string(), identity->cluster, (directory / "store.identity").string()));
  ASSIGN_OR_RETURN(auto database, SqliteDatabase::Open(path.string(), false));
  // Before anything is changed in it.
  if (identity) RETURN_IF_ERROR(CheckIdentity(*database, path, *identity));
  // Debian's SQLite would write each page that becomes free twice more, to zero it.
  RETURN_IF_ERROR(
      database->Execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;"
                        "PRAGMA secure_delete = OFF"));
  RETURN_IF_ERROR(PrepareSqliteTables(*database, path));
  auto backend = std::make_unique<SqliteBackend>(path, std::move(lock), std::move(database));
  auto* const limit_bytes = &backend->limit_bytes;
  std::unique_ptr<SqliteStore> store(new SqliteStore(std::move(backend), options));
  store->limit_bytes_ = limit_bytes;
  return store;
}

}  // namespace warpsmith
