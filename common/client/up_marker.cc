#include "common/client/up_marker.h"

#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <string>

#include "common/base/parse.h"
#include "common/runtime/files.h"

namespace warpsmith {
namespace {

constexpr const char* kUpMarker = "up.pid";

}  // namespace

Status MarkUpRunning(const std::filesystem::path& directory) {
  return WriteFileAtomically(directory / kUpMarker, std::to_string(::getpid()));
}

void UnmarkUpRunning(const std::filesystem::path& directory) {
  std::error_code ignored;
  std::filesystem::remove(directory / kUpMarker, ignored);
}

bool UpIsRunning(const std::filesystem::path& directory) {
  const auto text = ReadFile(directory / kUpMarker, 32);
  const pid_t pid = text ? ParseWhole<pid_t>(*text).value_or(0) : 0;
  return pid > 0 && (::kill(pid, 0) == 0 || errno == EPERM);
}

}  // namespace warpsmith
