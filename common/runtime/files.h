// Files that are whole or not there: written elsewhere, synced and renamed, and the folder synced;
// what root writes is the folder's owner's. Full disk: kExhausted. Thread-safe for different paths.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/base/unique_fd.h"

namespace warpsmith {

// kNotFound; kExhausted beyond `max_bytes`; else kInternal.
Result<std::string> ReadFile(const std::filesystem::path& path, uint64_t max_bytes = 1ull << 30);

// kNo: a loss of power soon after may leave a file empty, or cut; for what can be made again.
enum class Sync { kYes, kNo };

enum class Readers { kAll, kOwner };

// After it returns, `path` holds `bytes` through a loss of power; when it fails, `path` is as
// before. Makes missing folders. A process killed meanwhile leaves `path`.tmp-* behind.
Status WriteFileAtomically(const std::filesystem::path& path, std::string_view bytes,
                           Sync sync = Sync::kYes, Readers readers = Readers::kAll);

// For a file that something else wrote at `temporary`, in the same folder: syncs it, renames it to
// `path`, syncs the folder.
Status CommitFile(const std::filesystem::path& temporary, const std::filesystem::path& path);

// Writes the text to the standard output and waits until it is taken, so that a full disk or a
// closed descriptor is not mistaken for success. kExhausted: no space; else kInternal. Also tells
// of what was lost of earlier output.
Status WriteStdout(std::string_view text);

Status MakeDirectories(const std::filesystem::path& path);

// A folder that one process may use at a time; the lock goes with the descriptor, and so with the
// process. kExhausted: another has it, and the message names it by `user`.
Result<UniqueFd> LockDirectory(const std::filesystem::path& directory, std::string_view user);

// Takes a shared lock on the directory's lock file, and blocks while a process holds it
// exclusively. Fails with kNotFound if LockDirectory has not created that file yet.
Result<UniqueFd> ShareDirectoryLock(const std::filesystem::path& directory);

// A folder that goes, with all in it, when this object does.
class TempDirectory {
 public:
  // Under TMPDIR, or /tmp; the name starts with `prefix`.
  static Result<TempDirectory> Make(std::string_view prefix);
  // Leaves room for a socket's name of 40 bytes in an absolute path, and uses /tmp if TMPDIR does
  // not. The whole path of a Unix socket has at most 107 bytes.
  static Result<TempDirectory> MakeForSockets(std::string_view prefix);
  // Makes the folder in `parent`, which must exist.
  static Result<TempDirectory> MakeIn(const std::filesystem::path& parent, std::string_view prefix);
  TempDirectory() = default;
  TempDirectory(TempDirectory&& other) noexcept;
  TempDirectory& operator=(TempDirectory&& other) noexcept;
  ~TempDirectory();

  const std::filesystem::path& path() const { return path_; }

 private:
  static Result<TempDirectory> MakeFrom(std::string pattern);

  std::filesystem::path path_;
};

}  // namespace warpsmith
