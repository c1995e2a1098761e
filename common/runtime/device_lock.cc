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

Result<UniqueFd> LockDevice(const std::string& uuid, const std::function<bool()>& wait) {
  const char* folder = std::getenv(kDeviceLocksVariable);
  if (folder == nullptr || *folder == 0 || uuid.empty()) return UniqueFd();
  const std::string stem = std::string(folder) + "/" + uuid;
  ASSIGN_OR_RETURN(const UniqueFd gate, LockExclusively(stem + ".gate", wait));
  return LockExclusively(stem + ".lock", wait);
}

}  // namespace warpsmith
