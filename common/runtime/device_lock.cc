#include "common/runtime/device_lock.h"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <cstdlib>
#include <system_error>

namespace warpsmith {
namespace {

Result<UniqueFd> LockExclusively(const std::string& path, const std::function<bool()>& wait) {
  const auto failure = [&] {
    return Fail(ErrorCode::kInternal,
                "cannot lock " + path + ": " + std::generic_category().message(errno));
  };
  UniqueFd file(::open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0666));
  if (file.get() < 0) return failure();
  while (::flock(file.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK && errno != EINTR) return failure();
    if (!wait()) return Fail(ErrorCode::kUnavailable, "stopped while waiting for " + path);
  }
  return file;
}

}  // namespace

std::string DeviceLockStem(const std::string& uuid, const std::string& own_folder) {
  const char* named = std::getenv(kDeviceLocksVariable);
  const std::string folder = named != nullptr && *named != 0 ? named : own_folder;
  return folder.empty() || uuid.empty() ? "" : folder + "/" + uuid;
}

Result<UniqueFd> LockDevice(const std::string& stem, const std::function<bool()>& wait) {
  if (stem.empty()) return UniqueFd();
  ASSIGN_OR_RETURN(const UniqueFd gate, LockExclusively(stem + ".gate", wait));
  return LockExclusively(stem + ".lock", wait);
}

}  // namespace warpsmith
