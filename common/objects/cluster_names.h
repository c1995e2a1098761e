// Reads a cluster's name from the names of objects and from identity files. An operator may have
// copied these or written them by hand. Thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

// Returns the cluster with which an object's name starts. It returns nothing for a stray file,
// such as `.DS_Store`.
[[nodiscard]] std::optional<std::string> ClusterOfObject(std::string_view name);

[[nodiscard]] std::string ScheduledBackupName(const std::string& cluster,
                                              std::chrono::system_clock::time_point time);
// Returns nothing unless ScheduledBackupName has made the name. Any other object below `backups/`
// is the operator's: it is never deleted, and it delays no scheduled backup.
[[nodiscard]] std::optional<int64_t> ScheduledBackupTimeMs(const std::string& name);

// Returns the file's words, of which there is at least one. A byte-order mark and white space are
// ignored. Fails with kNotFound without a file, and with kCorrupt if it has anything else than
// ASCII letters and digits. The message of that error ends with `remedy`.
[[nodiscard]] Result<std::vector<std::string>> ReadIdentityWords(const std::filesystem::path& file,
                                                                 std::string_view remedy);

}  // namespace warpsmith
