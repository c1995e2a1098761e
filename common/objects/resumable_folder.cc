#include "common/objects/resumable_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <string>
#include <system_error>

#include "common/runtime/checksum.h"

namespace warpsmith {
namespace {

// The result is invalid for a folder that is in use, or that another user may have filled.
UniqueFd LockPrivateFolder(const std::filesystem::path& path) {
  UniqueFd folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  struct stat facts {};
  if (!folder.valid() || ::fstat(folder.get(), &facts) != 0 || facts.st_uid != ::geteuid() ||
      (facts.st_mode & 077) != 0 || ::flock(folder.get(), LOCK_EX | LOCK_NB) != 0)
    return {};
  return folder;
}

}  // namespace

Result<ResumableFolder> ResumableFolder::Open(std::string_view purpose) {
  const char* variable = std::getenv("TMPDIR");
  const std::filesystem::path parent = variable != nullptr && *variable != '\0' ? variable : "/tmp";
  const std::string start = "warpsmith-transfer-" + Xxh128Hex(purpose) + "-";
  ResumableFolder folder;
  std::error_code absent;
  for (const auto& entry : std::filesystem::directory_iterator(parent, absent)) {
    if (!entry.path().filename().string().starts_with(start)) continue;
    folder.path_ = entry.path();
    folder.lock_ = LockPrivateFolder(folder.path_);
    if (folder.lock_.valid()) return folder;
  }
  std::string pattern = parent / (start + "XXXXXX");
  if (::mkdtemp(pattern.data()) == nullptr)
    return Fail(ErrorCode::kInternal, "cannot make a folder in " + parent.string() + ": " +
                                          std::generic_category().message(errno));
  folder.path_ = pattern;
  // A file system without locks still gives a folder, which no later attempt will find.
  folder.lock_ = LockPrivateFolder(folder.path_);
  return folder;
}

void ResumableFolder::Discard() const {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

}  // namespace warpsmith
