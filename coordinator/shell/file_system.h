// Classifies the file system that holds a store. SQLite's write-ahead log normally shares an index
// through mapped memory, which processes on different hosts do not share.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

namespace warpsmith {

struct FileSystem {
  enum class Kind {
    kLocal,
    kNetwork,              // Its locks exclude other hosts.
    kNetworkWithoutLocks,  // Two hosts can hold the same lock.
  };
  Kind kind = Kind::kLocal;
  std::string description;  // It names the type and any mount option that disables locks.
};

// Looks up a device, written as "MAJOR:MINOR", in the mount table under `root`. An unknown
// device or type is local.
[[nodiscard]] FileSystem FindFileSystem(std::string_view device,
                                        const std::filesystem::path& root = "/");

[[nodiscard]] FileSystem FileSystemOf(const std::filesystem::path& directory);

}  // namespace warpsmith
