#include "coordinator/shell/sqlite_store.h"

#include <fmt/format.h>

#include "common/base/check.h"
#include "common/base/random.h"
#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "coordinator/shell/file_system.h"
#include "coordinator/shell/sqlite_archive.h"
#include "coordinator/shell/sqlite_deletion.h"
#include "coordinator/shell/sqlite_queries.h"
#include "coordinator/shell/sqlite_records.h"
#include "coordinator/shell/sqlite_schema.h"

namespace warpsmith {
namespace {

constexpr size_t kRecordsAtOnce = 1024;  // beside which a sync is little

size_t RecordsIn(const std::deque<StoreRecords>& batches) {
  size_t records = 0;
  for (const StoreRecords& batch : batches) records += batch.records.size();
  return records;
}

class SqliteReader : public StreamReader {
 public:
  explicit SqliteReader(std::unique_ptr<Database> database) : database_(std::move(database)) {}
  Result<std::vector<StreamEntry>> Read(const StreamPart& part) override {
    return ReadStream(*database_, part);
  }

 private:
  std::unique_ptr<Database> database_;
};

Result<int64_t> ReadInt(Database& db, const char* sql) {
  int64_t value = 0;
  RETURN_IF_ERROR(db.Each(sql, [&](const Row& row) -> Status {
    value = row.Int(0);
    return {};
  }));
  return value;
}

}  // namespace

Result<std::unique_ptr<SqliteStore>> SqliteStore::Open(const std::filesystem::path& directory,
                                                       Options options) {
  RETURN_IF_ERROR(MakeDirectories(directory));
  std::unique_ptr<SqliteStore> store(new SqliteStore(directory / "store.sqlite", options));
  if (const FileSystem mount = FileSystemOf(directory);
      mount.kind == FileSystem::Kind::kNetworkWithoutLocks)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{} is on {}, whose locks do not exclude other hosts, so two "
                            "coordinators could corrupt the store: use a local disk, or mount it "
                            "with locks",
                            directory.string(), mount.description));
  ASSIGN_OR_RETURN(store->lock_, LockDirectory(directory, "coordinator"));
  ASSIGN_OR_RETURN(const auto identity, ReadStoreIdentity(directory));
  std::error_code none;
  const auto bytes = std::filesystem::file_size(store->path_, none);
  if (identity && (none || bytes == 0))
    return Fail(ErrorCode::kCorrupt,
                fmt::format("{}: the store of cluster {} is gone: put it back, or restore a backup "
                            "with `warpsmith restore`; to start with an empty store, remove {}",
                            store->path_.string(), identity->cluster,
                            (directory / "store.identity").string()));
  ASSIGN_OR_RETURN(store->database_, Database::Open(store->path_.string(), false));
  // Before anything is changed in it.
  if (identity) RETURN_IF_ERROR(store->CheckIdentity(*identity));
  RETURN_IF_ERROR(store->Prepare());
  return store;
}

Status SqliteStore::CheckIdentity(const StoreIdentity& before) {
  ASSIGN_OR_RETURN(const StoreMeta meta, ReadStoreMeta(*database_));
  if (meta.identity.cluster != before.cluster)
    return Fail(ErrorCode::kCorrupt,
                fmt::format("{}: is the store of cluster {}, but this directory belongs to cluster "
                            "{}: put its store back, or adopt this one with `warpsmith restore`",
                            path_.string(), meta.identity.cluster, before.cluster));
  if (meta.backup || meta.identity.epoch < before.epoch)
    return Fail(ErrorCode::kCorrupt,
                fmt::format("{0}: is an older copy of this directory's store, or has lost {0}-wal: "
                            "put the current files back; to continue without the newer data, run "
                            "`warpsmith restore {0} --directory {1}`",
                            path_.string(), path_.parent_path().string()));
  return {};
}

Status SqliteStore::Prepare() {
  Database& db = *database_;
  // Debian's SQLite would write each page that becomes free twice more, to zero it.
  RETURN_IF_ERROR(
      db.Execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;"
                 "PRAGMA secure_delete = OFF"));
  ASSIGN_OR_RETURN(const int64_t version, ReadInt(db, "PRAGMA user_version"));
  if (version == kSchemaVersion) return {};
  if (version > kSchemaVersion || version < 0)
    return Fail(ErrorCode::kCorrupt,
                fmt::format("{}: has format {}, this release reads {} and earlier ones: use the "
                            "release that wrote it",
                            path_.string(), version, kSchemaVersion));
  RETURN_IF_ERROR(db.Execute("BEGIN IMMEDIATE"));
  if (version > 0) {
    for (int64_t from = version; from < kSchemaVersion; ++from)
      for (const char* sql : kMigrations[from - 1]) RETURN_IF_ERROR(db.Execute(sql));
    RETURN_IF_ERROR(db.Execute(fmt::format("PRAGMA user_version = {}", kSchemaVersion)));
    RETURN_IF_ERROR(db.Execute("COMMIT"));
    LogInfo("store_migrated",
            {{"path", path_.string()}, {"from", version}, {"to", kSchemaVersion}});
    return {};
  }
  RETURN_IF_ERROR(db.Execute(kSchema));
  RETURN_IF_ERROR(db.Execute(kRecordTables));
  RETURN_IF_ERROR(db.Execute(kTenantTable));
  RETURN_IF_ERROR(db.Execute(kTaskTable));
  RETURN_IF_ERROR(db.Execute(kOperatorTables));
  RETURN_IF_ERROR(db.Execute(kLeaderboardTable));
  RETURN_IF_ERROR(db.Execute(kHistoryIndex));
  RETURN_IF_ERROR(db.Execute(kSpecTable));
  RETURN_IF_ERROR(db.Execute(kSummaryTable));
  RETURN_IF_ERROR(db.Execute(kTaskPackTables));
  RETURN_IF_ERROR(db.Execute(kModelPinTable));
  RETURN_IF_ERROR(db.Execute(kValidationTable));
  RETURN_IF_ERROR(db.Execute(kValidationSampleTables));
  RETURN_IF_ERROR(db.Run("INSERT INTO meta VALUES ('epoch', ?)", EpochBeforeTheFirst()));
  RETURN_IF_ERROR(db.Run("INSERT INTO meta VALUES ('cluster', ?)",
                         fmt::format("{:012x}", SecretSeed() & 0xffffffffffff)));
  RETURN_IF_ERROR(db.Execute(fmt::format("PRAGMA user_version = {}", kSchemaVersion)));
  return db.Execute("COMMIT");
}

SqliteStore::~SqliteStore() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  queries_.Close();
}

Result<Snapshot> SqliteStore::BeginEpoch() {
  RETURN_IF_ERROR(database_->Run("UPDATE meta SET value = value + 1 WHERE key = 'epoch'"));
  // Where no store was before, a backup is one from now on.
  RETURN_IF_ERROR(database_->Run("DELETE FROM meta WHERE key = 'backup'"));
  ASSIGN_OR_RETURN(const StoreMeta meta, ReadStoreMeta(*database_));
  ASSIGN_OR_RETURN(Snapshot snapshot, ReadSnapshot(*database_));
  snapshot.epoch = meta.identity.epoch;
  snapshot.lost = meta.lost;
  snapshot.cluster = meta.identity.cluster;
  RETURN_IF_ERROR(WriteStoreIdentity(path_.parent_path(),
                                     {snapshot.cluster, snapshot.epoch, snapshot.highest}));
  files_ = FilesInPlace(path_);
  return snapshot;
}

void SqliteStore::Start(StoreListener listener) {
  listener_ = std::move(listener);
  writer_ = std::jthread([this] { WriteLoop(); });
  reader_ = std::jthread([this] { QueryLoop(); });
}

void SqliteStore::Write(StoreRecords batch) {
  {
    std::lock_guard lock(mutex_);
    batches_.push_back(std::move(batch));
  }
  wake_.notify_all();
}

void SqliteStore::Query(QueryStore query) {
  const ClientId client = query.client;
  const uint64_t id = query.call.id;
  if (queries_.TryPush(std::move(query))) return;
  listener_.answered(client, {id, RequestFailed{ToString(ErrorCode::kUnavailable),
                                                "too many concurrent queries: retry"}});
}

void SqliteStore::Read(ReadSteps query) {
  if (!queries_.TryPush(std::move(query)))  // it is asked for again
    LogWarn("steps_not_read", {{"why", "too many concurrent queries"}});
}

void SqliteStore::LoadArchive(ReadArchive read) {
  if (!queries_.TryPush(std::move(read)))  // The worker retransmits its request.
    LogWarn("query_failed", {{"why", "too many concurrent queries"}});
}

Result<std::unique_ptr<StreamReader>> SqliteStore::OpenReader() {
  ASSIGN_OR_RETURN(auto database, Database::Open(path_.string(), true));
  return std::make_unique<SqliteReader>(std::move(database));
}

// ---- the writer

Status SqliteStore::Commit(const std::deque<StoreRecords>& batches) {
  Database& db = *database_;
  if (const int64_t limit = limit_bytes_; limit != limit_in_force_) {
    ASSIGN_OR_RETURN(const int64_t page_bytes, ReadInt(db, "PRAGMA page_size"));
    RETURN_IF_ERROR(db.Execute(
        fmt::format("PRAGMA max_page_count = {}", limit > 0 ? limit / page_bytes : INT32_MAX)));
    limit_in_force_ = limit;
  }
  RETURN_IF_ERROR(db.Run("BEGIN IMMEDIATE"));
  for (const StoreRecords& batch : batches)
    RETURN_IF_ERROR(WriteRecords(db, tasks_, batch.records));
  ASSIGN_OR_RETURN(leftovers_, DeleteLeftovers(db));
  // Space from deleted runs is used up before any episode is pruned.
  if (!leftovers_) {
    ASSIGN_OR_RETURN(leftovers_, pruner_.Prune(db, options_.keep.BytesIn(path_.parent_path())));
  }
  return db.Run("COMMIT");
}

void SqliteStore::WriteLoop() {
  std::deque<StoreRecords> taken;
  bool committed = false;  // what is taken, but it is not known yet into which file
  bool healthy = true;
  database_->DeferCheckpoints();
  for (;;) {
    {
      std::unique_lock lock(mutex_);
      if (healthy) {
        wake_.wait(lock, [&] { return stopping_ || leftovers_ || !batches_.empty(); });
      } else {
        wake_.wait_for(lock, options_.retry, [&] { return stopping_; });
      }
      if (stopping_ && (batches_.empty() || !healthy)) return;
      // Not all of a flood: while the rest is written, those who were answered go on working.
      const size_t most = std::max(kRecordsAtOnce, RecordsIn(batches_) / 2);
      for (size_t records = 0; !committed && !batches_.empty() && records < most;
           batches_.pop_front()) {
        records += batches_.front().records.size();
        taken.push_back(std::move(batches_.front()));
      }
    }
    Status status = files_.Check();
    if (status && !committed) {
      status = Commit(taken);
      // A full disk may have rolled back by itself; then there is nothing to roll back.
      if (!status) (void)database_->Execute("ROLLBACK");
      committed = status.has_value();
      if (committed) status = files_.Check();
    }
    if (!status) {
      // A disk's trouble is for people to see to, and tried again; what is left is a mistake of
      // ours.
      CHECK(status.error().code != ErrorCode::kInternal, status.error().message);
      if (healthy) listener_.health({false, status.error().message});
      healthy = false;
      continue;
    }
    committed = false;
    if (!healthy) listener_.health({true, ""});
    healthy = true;
    if (!taken.empty()) listener_.stored(Stored{taken.back().batch});
    taken.clear();
    database_->CheckpointIfDue();
  }
}

// ---- the reader

void SqliteStore::QueryLoop() {
  // A file that cannot be opened now is tried again with the next question.
  std::unique_ptr<Database> database;
  while (auto query = queries_.Pop()) {
    Status opened;
    if (!database) {
      auto fresh = Database::Open(path_.string(), true);
      if (fresh) database = std::move(*fresh);
      if (!fresh) opened = tl::unexpected(fresh.error());
    }
    if (!opened) {
      LogWarn("query_failed", {{"why", opened.error().message}});
      // A client would take "not found" as the answer about its run or job, and would not retry.
      const auto& [code, why] = opened.error();
      if (const auto* asked = std::get_if<QueryStore>(&*query))
        listener_.answered(
            asked->client,
            {asked->call.id,
             RequestFailed{ToString(code == ErrorCode::kNotFound ? ErrorCode::kUnavailable : code),
                           why}});
      continue;
    }
    std::visit([&](const auto& what) { Answer(*database, what); }, *query);
  }
}

void SqliteStore::Answer(Database& database, const QueryStore& query) {
  ClientAnswer answer{query.call.id, {}};
  if (Result<ClientReply> reply = AnswerQuery(database, query)) {
    answer.reply = std::move(*reply);
  } else {
    LogWarn("query_failed", {{"why", reply.error().message}});
    answer.reply = RequestFailed{ToString(reply.error().code), reply.error().message};
  }
  listener_.answered(query.client, std::move(answer));
}

void SqliteStore::Answer(Database& database, const ReadSteps& query) {
  Result<StepsPage> page = StepsOf(database, query.ask);
  if (!page) LogWarn("steps_not_read", {{"why", page.error().message}});
  if (!page && page.error().code != ErrorCode::kCorrupt) return;  // it is asked for again
  listener_.read(query.reader,
                 page ? *std::move(page) : StepsPage{query.ask.id, query.ask.first, {}});
}

void SqliteStore::Answer(Database& database, const ReadArchive& read) {
  if (auto kernels = ArchiveOf(database, read.query))
    listener_.archive(read.worker, {read.job, *std::move(kernels)});
  else  // The worker retransmits its request.
    LogWarn("query_failed", {{"why", kernels.error().message}});
}

}  // namespace warpsmith
