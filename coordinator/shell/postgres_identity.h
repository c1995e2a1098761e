// Keeps a coordinator from leading a database that does not hold its cluster's store. The file
// `store.identity` in the coordinator's directory remembers that store, as it does with SQLite.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>

#include "coordinator/shell/database.h"
#include "coordinator/shell/store_identity.h"

namespace warpsmith {

// Returns nothing if the database holds no store.
[[nodiscard]] Result<std::optional<StoreMeta>> FindPostgresStore(Database& db);

struct ExpectedStore {
  std::filesystem::path directory;  // If it is empty, any store is accepted and none is remembered.
  // If the directory knows no store, this may forbid creating one in an empty database.
  std::function<Status()> may_create = [] { return Status(); };

  // Fails with kCorrupt if the database is empty, another cluster's, or an older copy. It remembers
  // the first store that it finds, so that a standby which has never led knows its cluster too.
  [[nodiscard]] Status Check(Database& db) const;
  // Raises a newly restored store's epoch to the directory's. It needs the leader's lock.
  [[nodiscard]] Status SkipKnownEpochs(Database& db) const;
  [[nodiscard]] Status Remember(const StoreIdentity& identity) const;
};

}  // namespace warpsmith
