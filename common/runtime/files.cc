#include "common/runtime/files.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <tuple>

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr const char* kLockFile = "lock";

std::string TempPattern(const char* parent, std::string_view prefix) {
  return std::string(parent && *parent ? parent : "/tmp") + "/" + std::string(prefix) + "-XXXXXX";
}

tl::unexpected<Error> FileError(const char* verb, const fs::path& path, int error) {
  const std::string what = std::string(verb) + " " + path.string() + ": " + std::strerror(error);
  switch (error) {
    case ENOENT:
    case ENOTDIR: return Fail(ErrorCode::kNotFound, what);
    case EFBIG:
    case ENOSPC:
    case EDQUOT: return Fail(ErrorCode::kExhausted, what + "; free some space on this file system");
    case EACCES:
    case EPERM:
    case EROFS:
      return Fail(ErrorCode::kInvalidInput, what + "; choose another path, or fix its permissions");
    case EMFILE:
    case ENFILE:
      return Fail(ErrorCode::kExhausted, what + "; raise the limit of open files (ulimit -n)");
    default: return Fail(ErrorCode::kInternal, what);
  }
}

fs::path FolderOf(const fs::path& path) {
  return path.has_parent_path() ? path.parent_path() : fs::path(".");
}

// Who owns the folder may have put a link to another's file there: only what has this one name is
// given away. Where that is not allowed, the file stays root's.
void GiveToOwnerOfFolder(int fd, const fs::path& path) {
  struct stat file, folder;
  if (::geteuid() == 0 && ::fstat(fd, &file) == 0 && file.st_nlink == 1 &&
      ::stat(FolderOf(path).c_str(), &folder) == 0)
    std::ignore = ::fchown(fd, folder.st_uid, folder.st_gid);
}

Status SyncFolderOf(const fs::path& path) {
  const fs::path folder = FolderOf(path);
  UniqueFd fd(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd.valid()) return FileError("open", folder, errno);
  if (::fsync(fd.get()) != 0) return FileError("sync", folder, errno);
  return {};
}

Status WriteAll(int fd, std::string_view bytes, const fs::path& path) {
  while (!bytes.empty()) {
    const ssize_t n = ::write(fd, bytes.data(), bytes.size());
    if (n >= 0) {
      bytes.remove_prefix(static_cast<size_t>(n));
    } else if (errno != EINTR) {
      return FileError("write", path, errno);
    }
  }
  return {};
}

Status WriteNew(const fs::path& path, std::string_view bytes, Sync sync, Readers readers) {
  const mode_t mode = readers == Readers::kOwner ? 0600 : 0644;
  UniqueFd fd(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, mode));
  if (!fd.valid()) return FileError("create", path, errno);
  GiveToOwnerOfFolder(fd.get(), path);
  RETURN_IF_ERROR(WriteAll(fd.get(), bytes, path));
  if (sync == Sync::kYes && ::fsync(fd.get()) != 0) return FileError("sync", path, errno);
  return {};
}

Status Rename(const fs::path& from, const fs::path& to, Sync sync) {
  if (::rename(from.c_str(), to.c_str()) != 0) return FileError("rename to", to, errno);
  return sync == Sync::kYes ? SyncFolderOf(to) : Status();
}

}  // namespace

Result<std::string> ReadFile(const fs::path& path, uint64_t max_bytes) {
  UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return FileError("open", path, errno);
  struct stat status;
  if (::fstat(fd.get(), &status) != 0) return FileError("look at", path, errno);
  if (S_ISDIR(status.st_mode)) return FileError("read", path, EISDIR);

  const auto size = static_cast<uint64_t>(status.st_size);
  std::string bytes;
  if (size <= max_bytes) bytes.reserve(size + 1);
  char buffer[64 * 1024];
  // The size is only a hint for the files of /proc and /sys, which report a page or nothing.
  const bool is_too_long = size > std::max<uint64_t>(max_bytes, sizeof buffer);
  while (!is_too_long && bytes.size() <= max_bytes) {
    const ssize_t n = ::read(fd.get(), buffer, sizeof buffer);
    if (n == 0) return bytes;
    if (n < 0) {
      if (errno == EINTR) continue;
      return FileError("read", path, errno);
    }
    bytes.append(buffer, static_cast<size_t>(n));
  }
  return Fail(ErrorCode::kExhausted,
              path.string() + " is larger than " + std::to_string(max_bytes) + " bytes");
}

Status WriteStdout(std::string_view text) {
  const bool lost = std::ferror(stdout) != 0;  // and nobody remembers why
  errno = EIO;
  if (std::fflush(stdout) == 0 && std::fwrite(text.data(), 1, text.size(), stdout) == text.size() &&
      std::fflush(stdout) == 0 && !lost)
    return {};
  return FileError("write", "the standard output", errno);
}

Status MakeDirectories(const fs::path& path) {
  std::error_code error;
  fs::create_directories(path, error);
  if (error) return FileError("make folder", path, error.value());
  return {};
}

Result<UniqueFd> LockDirectory(const fs::path& directory, std::string_view user) {
  const fs::path path = directory / kLockFile;
  UniqueFd lock(::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644));
  if (!lock.valid()) return FileError("open", path, errno);
  GiveToOwnerOfFolder(lock.get(), path);
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) == 0) return lock;
  if (errno != EWOULDBLOCK) return FileError("lock", path, errno);
  return Fail(ErrorCode::kExhausted, "another " + std::string(user) + " runs in " +
                                         directory.string() +
                                         "; stop it, or choose another --directory");
}

Result<UniqueFd> ShareDirectoryLock(const fs::path& directory) {
  const fs::path path = directory / kLockFile;
  UniqueFd lock(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  if (!lock.valid()) return FileError("open", path, errno);
  if (TEMP_FAILURE_RETRY(::flock(lock.get(), LOCK_SH)) != 0) return FileError("lock", path, errno);
  return lock;
}

Status WriteFileAtomically(const fs::path& path, std::string_view bytes, Sync sync,
                           Readers readers) {
  if (path.has_parent_path()) RETURN_IF_ERROR(MakeDirectories(path.parent_path()));
  // Two writers of one path, in one process or in two, never share a temporary.
  static std::atomic<uint64_t> count{0};
  fs::path temporary = path;
  temporary += ".tmp-" + std::to_string(::getpid()) + "-" + std::to_string(count++);
  auto status = WriteNew(temporary, bytes, sync, readers);
  if (status) status = Rename(temporary, path, sync);
  if (!status) ::unlink(temporary.c_str());
  return status;
}

Status CommitFile(const fs::path& temporary, const fs::path& path) {
  UniqueFd fd(::open(temporary.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  if (!fd.valid()) return FileError("open", temporary, errno);
  GiveToOwnerOfFolder(fd.get(), temporary);
  if (::fsync(fd.get()) != 0) return FileError("sync", temporary, errno);
  return Rename(temporary, path, Sync::kYes);
}

Result<TempDirectory> TempDirectory::Make(std::string_view prefix) {
  return MakeFrom(TempPattern(std::getenv("TMPDIR"), prefix));
}

Result<TempDirectory> TempDirectory::MakeForSockets(std::string_view prefix) {
  constexpr size_t kMaxFolderBytes = 107 - 1 - 40;
  const std::string pattern = TempPattern(std::getenv("TMPDIR"), prefix);
  const bool fits = pattern.starts_with('/') && pattern.size() <= kMaxFolderBytes;
  return MakeFrom(fits ? pattern : TempPattern(nullptr, prefix));
}

Result<TempDirectory> TempDirectory::MakeIn(const fs::path& parent, std::string_view prefix) {
  return MakeFrom(TempPattern(parent.c_str(), prefix));
}

Result<TempDirectory> TempDirectory::MakeFrom(std::string pattern) {
  if (!::mkdtemp(pattern.data())) return FileError("make folder", pattern, errno);
  TempDirectory made;
  made.path_ = pattern;
  return made;
}

TempDirectory::TempDirectory(TempDirectory&& other) noexcept
    : path_(std::exchange(other.path_, {})) {}

TempDirectory& TempDirectory::operator=(TempDirectory&& other) noexcept {
  std::swap(path_, other.path_);
  return *this;
}

TempDirectory::~TempDirectory() {
  std::error_code ignored;
  if (!path_.empty()) fs::remove_all(path_, ignored);
}

}  // namespace warpsmith
