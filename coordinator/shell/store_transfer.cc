#include "coordinator/shell/store_transfer.h"

#include <fmt/format.h>

#include <map>
#include <utility>
#include <vector>

#include "common/runtime/files.h"
#include "coordinator/shell/postgres.h"
#include "coordinator/shell/postgres_schema.h"
#include "coordinator/shell/sqlite_records.h"
#include "coordinator/shell/sqlite_schema.h"
#include "coordinator/shell/sqlite_store.h"
#include "coordinator/shell/store_care.h"
#include "coordinator/shell/store_identity.h"

namespace warpsmith {
namespace {

struct CopiedColumn {
  std::string name;
  SqlValue::Type type = SqlValue::Type::kInteger;
};
using CopiedTables = std::map<std::string, std::vector<CopiedColumn>>;

// Reads the tables of a new store, because a migrated one has its columns in another order.
Result<CopiedTables> TablesOfCurrentFormat() {
  const std::map<std::string, SqlValue::Type> types = {{"INTEGER", SqlValue::Type::kInteger},
                                                       {"REAL", SqlValue::Type::kReal},
                                                       {"TEXT", SqlValue::Type::kText},
                                                       {"BLOB", SqlValue::Type::kBlob}};
  ASSIGN_OR_RETURN(const auto empty, Database::Open(":memory:", false));
  for (const char* sql : kAllTables) RETURN_IF_ERROR(empty->Execute(sql));
  CopiedTables tables;
  RETURN_IF_ERROR(empty->Each(
      "SELECT t.name, c.name, c.type FROM sqlite_master AS t, pragma_table_info(t.name) AS c "
      "WHERE t.type = 'table' AND t.name != 'meta' ORDER BY t.name, c.cid",
      [&](const Row& row) {
        tables[row.Text(0)].push_back({row.Text(1), types.at(row.Text(2))});
      }));
  return tables;
}

SqlValue ValueOfColumn(const Row& row, int column, SqlValue::Type type, std::string& bytes) {
  if (row.Null(column)) return SqlValue::Null(type);
  if (type == SqlValue::Type::kInteger) return row.Int(column);
  if (type == SqlValue::Type::kReal) return row.Real(column);
  bytes = row.Text(column);
  return type == SqlValue::Type::kText ? SqlValue(bytes) : SqlValue(Blob{bytes});
}

Result<int64_t> CopyTable(Database& from, Database& to, const std::string& table,
                          const std::vector<CopiedColumn>& columns) {
  std::string names;
  std::string marks;
  for (const CopiedColumn& column : columns) {
    names += (names.empty() ? "" : ", ") + column.name;
    marks += marks.empty() ? "?" : ", ?";
  }
  const std::string insert = fmt::format("INSERT INTO {} ({}) VALUES ({})", table, names, marks);
  std::vector<std::string> bytes(columns.size());
  int64_t rows = 0;
  RETURN_IF_ERROR(from.Scan(fmt::format("SELECT {} FROM {}", names, table), [&](const Row& row) {
    std::vector<SqlValue> values;
    values.reserve(columns.size());
    for (size_t i = 0; i < columns.size(); ++i)
      values.push_back(ValueOfColumn(row, static_cast<int>(i), columns[i].type, bytes[i]));
    ++rows;
    return to.RunWith(insert.c_str(), values);
  }));
  return rows;
}

// Copies all rows but the cluster's name. Returns their number.
Result<int64_t> CopyRows(Database& from, Database& to, const CopiedTables& tables) {
  int64_t rows = 0;
  for (const auto& [table, columns] : tables) {
    ASSIGN_OR_RETURN(const int64_t copied, CopyTable(from, to, table, columns));
    rows += copied;
  }
  RETURN_IF_ERROR(from.Each("SELECT key, value FROM meta", [&](const Row& row) {
    const std::string key = row.Text(0);
    if (key == "cluster" || IsPostgresBookkeeping(key)) return Status();
    return to.Run("INSERT INTO meta VALUES (?, ?)", key, row.Int(1));
  }));
  return rows;
}

// Sets the counters that inserts with given keys have bypassed.
Status ResumeCounters(Database& db, const CopiedTables& tables) {
  for (const auto& [table, columns] : tables)
    if (columns[0].type == SqlValue::Type::kInteger)
      RETURN_IF_ERROR(db.Execute(fmt::format(
          "SELECT setval(pg_get_serial_sequence('{0}', '{1}'), greatest(max({1}), 1)) FROM {0}",
          table, columns[0].name)));
  return db.Execute(
      "UPDATE meta SET value = (SELECT coalesce(sum(length(payload)), 0) FROM records) + "
      "(SELECT coalesce(sum(length(bytes)), 0) FROM blobs) WHERE key = 'used_bytes'");
}

Result<int64_t> FillDatabase(Database& source, PostgresDatabase& target) {
  ASSIGN_OR_RETURN(const CopiedTables tables, TablesOfCurrentFormat());
  ASSIGN_OR_RETURN(const StoreMeta meta, ReadStoreMeta(source));
  if (meta.backup)
    return Fail(ErrorCode::kInvalidInput,
                "the store is a backup: put it in place with `warpsmith restore` first");
  // This also writes the summaries that an earlier format lacks.
  ASSIGN_OR_RETURN(const Snapshot expected, ReadSnapshot(source));
  RETURN_IF_ERROR(target.Execute("BEGIN"));
  RETURN_IF_ERROR(CreatePostgresTables(target));
  RETURN_IF_ERROR(NamePostgresStore(target, meta.identity.cluster));
  ASSIGN_OR_RETURN(const int64_t rows, CopyRows(source, target, tables));
  RETURN_IF_ERROR(ResumeCounters(target, tables));
  ASSIGN_OR_RETURN(const Snapshot found, ReadSnapshotInTransaction(target));
  if (found != expected)
    return Fail(ErrorCode::kInternal, "the copy differs from the store, so nothing was moved");
  RETURN_IF_ERROR(target.Commit());
  (void)target.Execute("ANALYZE");  // Autovacuum would do it a little later.
  return rows;
}

}  // namespace

Result<int64_t> MoveStoreToPostgres(const std::filesystem::path& directory,
                                    const std::string& url) {
  const std::filesystem::path store = directory / "store.sqlite";
  RETURN_IF_ERROR(CheckStore(store));
  ASSIGN_OR_RETURN(const UniqueFd lock, LockDirectory(directory, "coordinator"));
  ASSIGN_OR_RETURN(const auto target, PostgresDatabase::Open(url));
  ASSIGN_OR_RETURN(const bool locked, TryLeaderLock(*target));
  ASSIGN_OR_RETURN(const auto format, PostgresFormat(*target));
  if (!locked || format)
    return Fail(ErrorCode::kInvalidInput,
                "the database holds a store already, or a coordinator uses it: name an empty one");
  ASSIGN_OR_RETURN(const TempDirectory scratch, TempDirectory::Make("store"));
  const std::filesystem::path copy = scratch.path() / "store.sqlite";
  {
    ASSIGN_OR_RETURN(const auto original, Database::Open(store.string(), false));
    RETURN_IF_ERROR(original->Run("VACUUM INTO ?", copy.string()));
  }  // Closing the last connection has merged the write-ahead log into the file.
  ASSIGN_OR_RETURN(const auto source, Database::Open(copy.string(), false));
  RETURN_IF_ERROR(PrepareSqliteTables(*source, store));
  ASSIGN_OR_RETURN(const int64_t rows, FillDatabase(*source, *target));
  RETURN_IF_ERROR(CommitFile(store, directory / kMovedStore));
  return rows;
}

Status CopyStoreFromPostgres(const std::string& url, const std::filesystem::path& file) {
  ASSIGN_OR_RETURN(const CopiedTables tables, TablesOfCurrentFormat());
  ASSIGN_OR_RETURN(const auto source, PostgresDatabase::Open(url));
  ASSIGN_OR_RETURN(const auto format, PostgresFormat(*source));
  if (!format) return Fail(ErrorCode::kNotFound, "the database holds no store");
  if (*format != kSchemaVersion)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the store has format {}: use its coordinator's release", *format));
  ASSIGN_OR_RETURN(const auto target, Database::Open(file.string(), false));
  RETURN_IF_ERROR(PrepareSqliteTables(*target, file));
  RETURN_IF_ERROR(target->Execute("BEGIN; DELETE FROM meta"));
  const auto copy_all = [&]() -> Status {
    ASSIGN_OR_RETURN(const StoreMeta meta, ReadStoreMeta(*source));
    RETURN_IF_ERROR(CopyRows(*source, *target, tables));
    return target->Run("INSERT INTO meta VALUES ('cluster', ?)", meta.identity.cluster);
  };
  RETURN_IF_ERROR(source->ReadAtOnce(copy_all));
  return target->Execute("COMMIT");
}

}  // namespace warpsmith
