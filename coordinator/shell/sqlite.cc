#include "coordinator/shell/sqlite.h"

#include <filesystem>
#include <utility>

#include "coordinator/shell/file_system.h"

namespace warpsmith {
namespace {

constexpr int kBusyTimeoutMs = 5000;
constexpr int kCheckpointPages = 1000;  // as SQLite's own
// This is twice the size at which a checkpoint is due, so that an ordinary log is not truncated.
constexpr int kKeptLogBytes = 2 * kCheckpointPages * 4096;

struct Trouble {
  ErrorCode kind;
  const char* advice;
};

Trouble TroubleOf(int code) {
  switch (code & 0xff) {
    case SQLITE_FULL: return {ErrorCode::kExhausted, " (free disk space)"};
    case SQLITE_IOERR: return {ErrorCode::kExhausted, " (check the disk and the kernel log)"};
    case SQLITE_READONLY:
    case SQLITE_PERM:
      return {ErrorCode::kExhausted, " (make the file, its folder and their disk writable)"};
    case SQLITE_NOMEM: return {ErrorCode::kExhausted, " (this machine needs more memory)"};
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
    case SQLITE_PROTOCOL:
      return {ErrorCode::kUnavailable,
              " (another process holds the file; on a network file system, stop the coordinator "
              "first)"};
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
      return {ErrorCode::kCorrupt, " (restore a backup with `warpsmith restore`)"};
    case SQLITE_CANTOPEN:
      return {
          ErrorCode::kNotFound,
          " (its folder must exist and belong to this user, and `ulimit -n` must be high enough)"};
    default: return {ErrorCode::kInternal, ""};
  }
}

class SqliteRow : public Row {
 public:
  explicit SqliteRow(sqlite3_stmt* statement) : statement_(statement) {}
  int64_t Int(int column) const override { return sqlite3_column_int64(statement_, column); }
  double Real(int column) const override { return sqlite3_column_double(statement_, column); }
  bool Null(int column) const override {
    return sqlite3_column_type(statement_, column) == SQLITE_NULL;
  }
  std::string Text(int column) const override {
    const void* bytes = sqlite3_column_blob(statement_, column);
    const auto size = static_cast<size_t>(sqlite3_column_bytes(statement_, column));
    return bytes == nullptr ? std::string() : std::string(static_cast<const char*>(bytes), size);
  }

 private:
  sqlite3_stmt* statement_;
};

int BindValue(sqlite3_stmt* statement, int index, const SqlValue& value) {
  if (value.is_null) return sqlite3_bind_null(statement, index);
  const std::string_view bytes = value.bytes;
  switch (value.type) {
    case SqlValue::Type::kInteger: return sqlite3_bind_int64(statement, index, value.integer);
    case SqlValue::Type::kReal: return sqlite3_bind_double(statement, index, value.real);
    case SqlValue::Type::kText:
      return sqlite3_bind_text64(statement, index, bytes.data(), bytes.size(), SQLITE_STATIC,
                                 SQLITE_UTF8);
    case SqlValue::Type::kBlob: break;
  }
  return sqlite3_bind_blob64(statement, index, bytes.data(), bytes.size(), SQLITE_STATIC);
}

}  // namespace

Result<std::unique_ptr<SqliteDatabase>> SqliteDatabase::Open(const std::string& path,
                                                             bool read_only) {
  const bool local =
      FileSystemOf(std::filesystem::path(path).parent_path()).kind == FileSystem::Kind::kLocal;
  return Open(path, read_only, local ? Sharing::kThisHost : Sharing::kThisProcess);
}

Result<std::unique_ptr<SqliteDatabase>> SqliteDatabase::Open(const std::string& path,
                                                             bool read_only, Sharing sharing) {
  // Else each allocation takes a lock, for statistics that nobody reads.
  [[maybe_unused]] static const int once = sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
  std::unique_ptr<SqliteDatabase> database(new SqliteDatabase(path));
  const bool exclusive = sharing == Sharing::kThisProcess;
  // A read-only connection bypasses the exclusive lock and would release it, because POSIX locks
  // belong to the process. Readers therefore open the file for writing too.
  const int flags = (read_only && !exclusive ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE) |
                    (read_only ? 0 : SQLITE_OPEN_CREATE) | SQLITE_OPEN_NOMUTEX;
  const int code =
      sqlite3_open_v2(path.c_str(), &database->handle_, flags, exclusive ? "unix-excl" : nullptr);
  if (code != SQLITE_OK) return database->Failure(code);
  if (read_only && exclusive)
    sqlite3_db_config(database->handle_, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
  sqlite3_busy_timeout(database->handle_, kBusyTimeoutMs);
  return database;
}

SqliteDatabase::~SqliteDatabase() {
  for (const auto& [sql, statement] : statements_) sqlite3_finalize(statement);
  sqlite3_close(handle_);
}

Status SqliteDatabase::Execute(const std::string& sql) {
  const int code = sqlite3_exec(handle_, sql.c_str(), nullptr, nullptr, nullptr);
  if (code != SQLITE_OK) return Failure(code);
  return {};
}

Status SqliteDatabase::DeferCheckpoints() {
  const auto committed = [](void* pages, sqlite3*, const char*, int now) {
    *static_cast<int*>(pages) = now;
    return SQLITE_OK;
  };
  sqlite3_wal_hook(handle_, committed, &log_pages_);
  return Execute("PRAGMA journal_size_limit = " + std::to_string(kKeptLogBytes));
}

void SqliteDatabase::CheckpointIfDue() {
  if (std::exchange(log_pages_, 0) >= kCheckpointPages) sqlite3_wal_checkpoint(handle_, nullptr);
}

Result<sqlite3_stmt*> SqliteDatabase::Prepare(const char* sql) {
  const auto known = statements_.find(std::string_view(sql));
  if (known != statements_.end()) return known->second;
  sqlite3_stmt* statement = nullptr;
  const int code =
      sqlite3_prepare_v3(handle_, sql, -1, SQLITE_PREPARE_PERSISTENT, &statement, nullptr);
  if (code != SQLITE_OK) return Failure(code);
  statements_.emplace(sql, statement);
  return statement;
}

Status SqliteDatabase::RunWith(const char* sql, Parameters parameters) {
  return EachWith(sql, parameters, [](const Row&) { return Status(); });
}

// RETURNING would make a table in memory each time.
Result<int64_t> SqliteDatabase::InsertWith(const char* sql, Parameters parameters) {
  RETURN_IF_ERROR(RunWith(sql, parameters));
  return sqlite3_last_insert_rowid(handle_);
}

Status SqliteDatabase::ReadAtOnce(const std::function<Status()>& read) {
  RETURN_IF_ERROR(Run("BEGIN"));
  Status status = read();
  (void)Run("ROLLBACK");  // An error may have ended the transaction already.
  return status;
}

// Free pages do not count, because new records reuse them.
Result<int64_t> SqliteDatabase::UsedBytes() {
  ASSIGN_OR_RETURN(const auto pages, Find("PRAGMA page_count"));
  ASSIGN_OR_RETURN(const auto free_pages, Find("PRAGMA freelist_count"));
  ASSIGN_OR_RETURN(const auto page_bytes, Find("PRAGMA page_size"));
  return (*pages - *free_pages) * *page_bytes;
}

Status SqliteDatabase::EachWith(const char* sql, Parameters parameters, const OnRow& each) {
  ASSIGN_OR_RETURN(sqlite3_stmt * statement, Prepare(sql));
  int index = 0;
  for (const SqlValue& value : parameters) BindValue(statement, ++index, value);
  Status status;
  for (int code = 0; status && (code = sqlite3_step(statement)) != SQLITE_DONE;)
    status = code == SQLITE_ROW ? each(SqliteRow(statement)) : Failure(code);
  sqlite3_reset(statement);
  sqlite3_clear_bindings(statement);
  return status;
}

tl::unexpected<Error> SqliteDatabase::Failure(int code) const {
  const Trouble trouble = TroubleOf(code);
  const std::string what = handle_ == nullptr ? sqlite3_errstr(code) : sqlite3_errmsg(handle_);
  return Fail(trouble.kind, path_ + ": " + what + trouble.advice);
}

}  // namespace warpsmith
