// warpsmith backup and migrate: copies of a coordinator's store
// (coordinator/shell/store_care.h).
#include <fmt/format.h>

#include <filesystem>

#include "common/objects/object_store.h"
#include "common/runtime/files.h"
#include "coordinator/shell/database.h"
#include "coordinator/shell/store_care.h"
#include "coordinator/shell/store_identity.h"
#include "coordinator/shell/store_transfer.h"
#include "tools/warpsmith/commands.h"

namespace warpsmith {

namespace {

Status BackUpTo(const std::string& location, const std::string& file) {
  if (!IsObjectUrl(file)) return BackUpStore(location, file);
  ASSIGN_OR_RETURN(const ObjectStore object, ObjectStore::Open(file));
  ASSIGN_OR_RETURN(const TempDirectory scratch, TempDirectory::Make("backup"));
  RETURN_IF_ERROR(BackUpStore(location, scratch.path() / "store.sqlite"));
  return object.Put(scratch.path() / "store.sqlite", "");
}

}  // namespace

Result<int> RunBackup(const BackupOptions& options) {
  const bool in_postgres = !options.database.empty();
  if (in_postgres && (!IsPostgresUrl(options.database) || options.file.empty()))
    return Fail(ErrorCode::kInvalidInput,
                "write `warpsmith backup FILE --database postgresql://USER@HOST/DATABASE`");
  const std::filesystem::path store = std::filesystem::path(options.directory) / "store.sqlite";
  if (options.file.empty()) {
    RETURN_IF_ERROR(CheckStore(store));
    return PrintResult(store.string() + " is intact\n");
  }
  RETURN_IF_ERROR(BackUpTo(in_postgres ? options.database : options.directory, options.file));
  return PrintResult(fmt::format("{} is a verified backup of {}\n", options.file,
                                 in_postgres ? "the database" : store.string()));
}

Result<int> RunMigrate(const BackupOptions& options) {
  ASSIGN_OR_RETURN(const int64_t rows, MoveStoreToPostgres(options.directory, options.database));
  return PrintResult(fmt::format(
      "moved {} rows; start the coordinator with --database. The previous store is {}\n", rows,
      (std::filesystem::path(options.directory) / kMovedStore).string()));
}

}  // namespace warpsmith
