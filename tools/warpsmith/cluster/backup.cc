// warpsmith backup, warpsmith restore: copies of a coordinator's store
// (coordinator/shell/store_care.h).
#include <fmt/format.h>

#include <filesystem>

#include "common/runtime/files.h"
#include "coordinator/shell/store_care.h"
#include "tools/warpsmith/commands.h"

namespace warpsmith {

Result<int> RunBackup(const BackupOptions& options) {
  const std::filesystem::path store = std::filesystem::path(options.directory) / "store.sqlite";
  if (options.file.empty()) {
    RETURN_IF_ERROR(CheckStore(store));
    RETURN_IF_ERROR(WriteStdout(store.string() + " is intact\n"));
    return 0;
  }
  RETURN_IF_ERROR(BackUpStore(options.directory, options.file));
  RETURN_IF_ERROR(
      WriteStdout(fmt::format("{} is a verified backup of {}\n", options.file, store.string())));
  return 0;
}

Result<int> RunRestore(const BackupOptions& options) {
  ASSIGN_OR_RETURN(const std::filesystem::path aside,
                   RestoreStore(options.file, options.directory));
  RETURN_IF_ERROR(
      WriteStdout(fmt::format("{} is the store of {} now{}\n", options.file, options.directory,
                              aside.empty() ? "" : "; the previous store is " + aside.string())));
  return 0;
}

}  // namespace warpsmith
