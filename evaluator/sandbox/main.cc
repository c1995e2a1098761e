// warpsmith-recorder; see recorder_start.h.
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <string>

#include "common/base/parse.h"
#include "evaluator/sandbox/recorder_sandbox.h"
#include "evaluator/sandbox/recorder_start.h"

namespace warpsmith {
namespace {

// Returns only on failure, with the reason.
std::string BecomeLauncher(std::chrono::seconds cpu) {
  const Status entered =
      EnterLauncherSandbox({.memory_bytes = kLauncherMemoryBytes, .cpu = cpu}, kRecorderProgramFd);
  if (!entered) return entered.error().message;
  std::string name = "launcher";
  const std::array<char*, 2> arguments = {name.data(), nullptr};
  const std::array<char*, 1> environment = {nullptr};
  syscall(SYS_execveat, kRecorderProgramFd, "", arguments.data(), environment.data(),
          AT_EMPTY_PATH);
  return std::string("cannot execute it (see vm.memfd_noexec): ") + std::strerror(errno);
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) {
  const auto cpu_seconds = argc == 2 ? warpsmith::ParseWhole<int>(argv[1]) : std::nullopt;
  if (!cpu_seconds || fcntl(warpsmith::kRecorderProgramFd, F_SETFD, FD_CLOEXEC) != 0 ||
      fcntl(warpsmith::kRecorderFailureFd, F_SETFD, FD_CLOEXEC) != 0) {
    (void)std::fputs("warpsmith-recorder is internal: a worker or `warpsmith eval` starts it\n",
                     stderr);
    return 2;
  }
  const std::string failure = warpsmith::BecomeLauncher(std::chrono::seconds(*cpu_seconds));
  (void)!write(warpsmith::kRecorderFailureFd, failure.data(), failure.size());
  _exit(1);
}
