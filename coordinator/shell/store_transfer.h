// Copies a whole store between SQLite and PostgreSQL.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "common/base/result.h"

namespace warpsmith {

// Moves the store of a stopped coordinator's folder into an empty database, and returns the number
// of rows. It commits only if the copy gives the same snapshot, and then renames the file to
// kMovedStore. A store of an earlier format is migrated on the way, and its file stays unchanged.
[[nodiscard]] Result<int64_t> MoveStoreToPostgres(const std::filesystem::path& directory,
                                                  const std::string& url);

// Writes one state of the database into a new SQLite file. Its leader need not stop.
[[nodiscard]] Status CopyStoreFromPostgres(const std::string& url,
                                           const std::filesystem::path& file);

}  // namespace warpsmith
