// The sandboxes of the processes that run a candidate's host code. Both add an allow-list of system
// calls to the layers of sandbox.h. A recorder cannot write files, use the network, start a thread
// or process, or signal or inspect another process. Other system calls fail with EPERM.
//
// The caller must be single-threaded. On an error it must exit without running the candidate.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

struct RecorderLimits {
  uint64_t memory_bytes = 0;  // The address space may grow by this much.
  std::chrono::seconds cpu{};
  bool threads = false;  // An interpreter may start threads, which inherit its confinement.
};

// The process can open no file afterwards, and can execute the program at `executable_fd`. It is an
// error if the kernel has no seccomp.
[[nodiscard]] Status EnterLauncherSandbox(const RecorderLimits& limits, int executable_fd);

// The process can read and load `readable` and the system's libraries afterwards. It is an error
// if the kernel has no seccomp, or offers neither Landlock nor user namespaces.
[[nodiscard]] Status EnterInterpreterSandbox(const RecorderLimits& limits,
                                             std::vector<std::filesystem::path> readable);

}  // namespace warpsmith
