// Looking after a store: checking it, copying it while its coordinator works, and putting a copy in
// its place. `directory` is a coordinator's folder.
#pragma once

#include <filesystem>

#include "common/base/result.h"
#include "coordinator/core/record.h"

namespace warpsmith {

// Reads every page and every record. kCorrupt names what is broken; kNotFound: there is no file;
// kInvalidInput: it is no store, or one of a later release.
Status CheckStore(const std::filesystem::path& file);

// Writes what is durable now into a new file, checks that, and only then gives it its name. The
// coordinator need not stop, and is not held up. kInvalidInput: `to` is there already.
// `location` is a coordinator's folder or a PostgreSQL URL.
Status BackUpStore(const std::string& location, const std::filesystem::path& to);

// A checked copy takes the store's place, and goes on above its epochs and its numbers of runs and
// jobs. Gives where that is now which was there: a name beside it that nothing had; empty: nothing
// was there. kExhausted: a coordinator uses the folder. It also skips the numbers up to `used`.
Result<std::filesystem::path> RestoreStore(const std::filesystem::path& backup,
                                           const std::filesystem::path& directory,
                                           const HighestNumbers& used = {});

// Restores a backup into an empty database. It only reads `directory`, for the numbers that were
// used there.
[[nodiscard]] Status RestoreStoreToPostgres(const std::filesystem::path& backup,
                                            const std::filesystem::path& directory,
                                            const std::string& url, const HighestNumbers& used);

}  // namespace warpsmith
