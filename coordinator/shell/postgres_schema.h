// The store's tables in PostgreSQL, and the lock that only the leader holds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "coordinator/shell/database.h"

namespace warpsmith {

// The lock belongs to the session, and covers the session's current schema.
[[nodiscard]] Result<bool> TryLeaderLock(Database& db);
// Returns the server process that holds the lock, if any.
[[nodiscard]] Result<std::optional<int64_t>> LeaderLockHolder(Database& db);
// Takes a shared lock, which lets the leader count this session as a standby until it leads.
[[nodiscard]] Status AnnounceStandby(Database& db);
[[nodiscard]] Result<int64_t> CountStandbys(Database& db);

// Returns nothing if the schema holds no store.
[[nodiscard]] Result<std::optional<int64_t>> PostgresFormat(Database& db);

// Makes the tables inside the caller's transaction. The store then lacks its epoch and its name.
[[nodiscard]] Status CreatePostgresTables(Database& db);
[[nodiscard]] Status NamePostgresStore(Database& db, const std::string& cluster);
// Returns whether a row of `meta` means something only to PostgreSQL's copy of a store.
[[nodiscard]] bool IsPostgresBookkeeping(const std::string& key);

// Makes a new store, or brings an existing one to the current format. It needs the lock.
[[nodiscard]] Status PreparePostgresTables(Database& db);

}  // namespace warpsmith
