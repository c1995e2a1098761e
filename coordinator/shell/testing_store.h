// Lets the store's tests run on either database. They use PostgreSQL if WARPSMITH_TEST_POSTGRES
// holds the URL of a server with a query part, and each test's folder then stands for a schema
// there.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>

#include "common/base/check.h"
#include "common/base/random.h"
#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "coordinator/shell/postgres_schema.h"
#include "coordinator/shell/postgres_store.h"
#include "coordinator/shell/sqlite_store.h"
#include "coordinator/shell/store_care.h"
#include "coordinator/shell/store_transfer.h"

namespace warpsmith {

inline const char* TestPostgres() { return std::getenv("WARPSMITH_TEST_POSTGRES"); }

inline std::string TestLocation(const std::filesystem::path& folder) {
  if (TestPostgres() == nullptr) return folder / "store.sqlite";
  const std::string schema = "s" + Sha256Hex(folder.string()).substr(0, 24);
  static const auto server = *Database::Open(TestPostgres(), false);
  CHECK(server->Execute("CREATE SCHEMA IF NOT EXISTS " + schema).has_value(), "the server works");
  return std::string(TestPostgres()) + "&options=-csearch_path%3D" + schema;
}

inline Result<std::unique_ptr<SqlStore>> OpenTestStore(const std::filesystem::path& folder,
                                                       const StoreOptions& options = {}) {
  if (TestPostgres() == nullptr) return SqliteStore::Open(folder, options);
  return OpenPostgresStore(TestLocation(folder), options);
}

inline std::unique_ptr<Database> ConnectToTestStore(const std::filesystem::path& folder) {
  return *Database::Open(TestLocation(folder), false);
}

inline std::unique_ptr<Database> EmptyTestStore() {
  const bool postgres = TestPostgres() != nullptr;
  auto db =
      *Database::Open(postgres ? TestLocation(std::to_string(SecretSeed())) : ":memory:", false);
  const Status made = postgres ? PreparePostgresTables(*db) : PrepareSqliteTables(*db, "");
  CHECK(made.has_value(), made.error().message);
  return db;
}

// PostgreSQL's records are checked in a copy, as a backup does it.
inline Status CheckTestStore(const std::filesystem::path& folder) {
  if (TestPostgres() == nullptr) return CheckStore(TestLocation(folder));
  const TempDirectory scratch = *TempDirectory::Make("copy");
  RETURN_IF_ERROR(CopyStoreFromPostgres(TestLocation(folder), scratch.path() / "store.sqlite"));
  return CheckStore(scratch.path() / "store.sqlite");
}

}  // namespace warpsmith
