// Which store belongs into a folder, and whether it is still there. SQLite goes on writing into a
// file that somebody has removed or replaced, and makes an empty one where none is: either way
// everything would be lost without a word.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "coordinator/core/record.h"
#include "coordinator/shell/database.h"

namespace warpsmith {

// Kept beside store.sqlite in `store.identity`.
struct StoreIdentity {
  std::string cluster;  // as in the store
  uint64_t epoch = 0;   // the newest that was used here; the store has it first
  HighestNumbers highest;
};
// Nothing: no store was here before. kCorrupt.
Result<std::optional<StoreIdentity>> ReadStoreIdentity(const std::filesystem::path& directory);
Status WriteStoreIdentity(const std::filesystem::path& directory, const StoreIdentity& identity);

// A store gets this name once it has moved to PostgreSQL.
inline constexpr const char* kMovedStore = "store.sqlite.moved";
inline constexpr std::string_view kClusterKeyPrefix = "cluster:";

[[nodiscard]] std::string NewClusterName();

// What a store says of itself.
struct StoreMeta {
  StoreIdentity identity;
  bool backup = false;  // until it is restored: its epoch alone may still be the newest
  LostHistory lost;
};
Result<StoreMeta> ReadStoreMeta(Database& database);

// The epoch before the first one of a new store: above those of any store that this one may follow
// without knowing, for it counts minutes, and nobody restarts a coordinator more often.
uint64_t EpochBeforeTheFirst();

// A store's file and its log as they are now, by what the disk calls them.
class FilesInPlace {
 public:
  FilesInPlace() = default;
  explicit FilesInPlace(const std::filesystem::path& store);
  // kUnavailable: one is gone, or another file has its name, which putting it back mends; or the
  // store has lost its end, which nothing mends while it is open.
  Status Check();

 private:
  struct Known {
    std::filesystem::path path;
    std::pair<dev_t, ino_t> file;
  };
  std::vector<Known> known_;
  uint64_t least_bytes_ = 0;  // of the store: it only grows
};

}  // namespace warpsmith
