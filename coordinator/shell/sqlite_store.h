// The store on disk: one SQLite file, WAL, synchronous=FULL. A full disk keeps what was given and
// tries again; the file is locked against a second coordinator. A store that vanished, or is
// another one than before, is noticed at the start and with each commit, and nothing is
// acknowledged then.
#pragma once

#include <atomic>
#include <filesystem>
#include <memory>

#include "coordinator/shell/sql_store.h"

namespace warpsmith {

// Makes the tables of an empty file, or brings those of an earlier format to the current one.
[[nodiscard]] Status PrepareSqliteTables(Database& db, const std::filesystem::path& file);

class SqliteStore : public SqlStore {
 public:
  // `directory` holds (or gets) store.sqlite. kExhausted: another coordinator uses it; kCorrupt:
  // the file is damaged, gone, another cluster's, an older copy, or of a later release.
  static Result<std::unique_ptr<SqliteStore>> Open(const std::filesystem::path& directory,
                                                   StoreOptions options);

  // A limit on the file's size, as if the disk ended there; 0: none. Thread-safe.
  void LimitBytes(int64_t bytes) { *limit_bytes_ = bytes; }

 private:
  using SqlStore::SqlStore;

  std::atomic<int64_t>* limit_bytes_ = nullptr;  // The backend owns it.
};

}  // namespace warpsmith
