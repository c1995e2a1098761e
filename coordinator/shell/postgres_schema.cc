#include "coordinator/shell/postgres_schema.h"

#include <fmt/format.h>

#include "coordinator/shell/postgres_tables.h"
#include "coordinator/shell/sqlite_schema.h"
#include "coordinator/shell/store_identity.h"

namespace warpsmith {
namespace {

constexpr int64_t kLeaderLockClass = 0x57534d31;  // "WSM1"
constexpr int64_t kStandbyLockClass = kLeaderLockClass + 1;

static_assert(kFirstPostgresFormat + kPostgresMigrations.size() == kSchemaVersion,
              "each format needs a migration in postgres_tables.h");

// This trigger keeps the count that PostgresDatabase::UsedBytes reads.
constexpr const char* kFreedBytesTrigger = R"sql(
CREATE FUNCTION {0}_freed() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  UPDATE meta SET value = value - (SELECT sum(length({1})) FROM freed)
    WHERE key = 'used_bytes' AND EXISTS (SELECT 1 FROM freed);
  RETURN NULL;
END $$;
CREATE TRIGGER {0}_freed AFTER DELETE ON {0} REFERENCING OLD TABLE AS freed
  FOR EACH STATEMENT EXECUTE FUNCTION {0}_freed();
)sql";

Status MigratePostgresTables(Database& db, int64_t format) {
  for (; format < kSchemaVersion; ++format)
    RETURN_IF_ERROR(
        db.Execute(kPostgresMigrations.at(static_cast<size_t>(format - kFirstPostgresFormat))));
  return {};
}

}  // namespace

Result<bool> TryLeaderLock(Database& db) {
  ASSIGN_OR_RETURN(const auto taken, db.Find("SELECT pg_try_advisory_lock(?::int, oid::int) "
                                             "FROM pg_namespace WHERE nspname = current_schema()",
                                             kLeaderLockClass));
  if (!taken)
    return Fail(ErrorCode::kInvalidInput, "PostgreSQL: the search_path names no existing schema");
  return *taken != 0;
}

Result<std::optional<int64_t>> LeaderLockHolder(Database& db) {
  return db.Find(
      "SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND granted AND classid = ?::oid "
      "AND objid = (SELECT oid FROM pg_namespace WHERE nspname = current_schema()) "
      "AND database = (SELECT oid FROM pg_database WHERE datname = current_database())",
      kLeaderLockClass);
}

Status AnnounceStandby(Database& db) {
  return db.Run(
      "SELECT pg_try_advisory_lock_shared(?::int, oid::int) "
      "FROM pg_namespace WHERE nspname = current_schema()",
      kStandbyLockClass);
}

Result<int64_t> CountStandbys(Database& db) {
  ASSIGN_OR_RETURN(const auto leader, LeaderLockHolder(db));
  ASSIGN_OR_RETURN(
      const auto count,
      db.Find("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND classid = ?::oid "
              "AND objid = (SELECT oid FROM pg_namespace WHERE nspname = current_schema()) "
              "AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) "
              "AND pid != ?",
              kStandbyLockClass, leader.value_or(0)));
  return count.value_or(0);
}

Result<std::optional<int64_t>> PostgresFormat(Database& db) {
  ASSIGN_OR_RETURN(const auto exists,
                   db.Find("SELECT 1 FROM pg_tables WHERE schemaname = current_schema() "
                           "AND tablename = 'meta'"));
  if (!exists) return std::nullopt;
  const auto format = db.Find("SELECT value FROM meta WHERE key = 'format'");
  if (!format && format.error().code != ErrorCode::kInternal) return format;
  if (format && *format) return format;
  return Fail(ErrorCode::kInvalidInput,
              "PostgreSQL: the database has another program's tables: name an empty one");
}

Status CreatePostgresTables(Database& db) {
  RETURN_IF_ERROR(db.Execute(kPostgresTables));
  RETURN_IF_ERROR(MigratePostgresTables(db, kFirstPostgresFormat));
  RETURN_IF_ERROR(db.Execute(fmt::format(kFreedBytesTrigger, "records", "payload") +
                             fmt::format(kFreedBytesTrigger, "blobs", "bytes")));
  return db.Run(
      "INSERT INTO meta VALUES ('format', ?), ('heartbeat', 0), ('commits', 0), ('used_bytes', 0)",
      kSchemaVersion);
}

Status NamePostgresStore(Database& db, const std::string& cluster) {
  return db.Run("INSERT INTO meta VALUES (?, 0)", std::string(kClusterKeyPrefix) + cluster);
}

bool IsPostgresBookkeeping(const std::string& key) {
  return key == "format" || key == "heartbeat" || key == "commits" || key == "used_bytes" ||
         key.starts_with(kClusterKeyPrefix);
}

Status PreparePostgresTables(Database& db) {
  ASSIGN_OR_RETURN(const auto format, PostgresFormat(db));
  if (format == kSchemaVersion) return {};
  if (format && (*format > kSchemaVersion || *format < kFirstPostgresFormat))
    return Fail(ErrorCode::kCorrupt,
                fmt::format("PostgreSQL: the store has format {}, and this release reads {} to "
                            "{}: use the release that wrote it",
                            *format, kFirstPostgresFormat, kSchemaVersion));
  RETURN_IF_ERROR(db.Execute("BEGIN"));
  if (format) {
    RETURN_IF_ERROR(MigratePostgresTables(db, *format));
    RETURN_IF_ERROR(db.Run("UPDATE meta SET value = ? WHERE key = 'format'", kSchemaVersion));
  } else {
    RETURN_IF_ERROR(CreatePostgresTables(db));
    RETURN_IF_ERROR(db.Run("INSERT INTO meta VALUES ('epoch', ?)", EpochBeforeTheFirst()));
    RETURN_IF_ERROR(NamePostgresStore(db, NewClusterName()));
  }
  return db.Execute("COMMIT");
}

}  // namespace warpsmith
