// What a candidate's process may ask of the kernel, as seccomp programs. Both end the process
// (SIGSYS) at any other call. Made by libseccomp before the fork, so that the child only has to
// hand them over. kExhausted: no memory for one; kInternal: libseccomp refuses.
#pragma once

#include <linux/filter.h>

#include <vector>

#include "common/base/result.h"

namespace warpsmith {

// What a static program needs to start, before anything of the candidate's runs: threads of its
// own, memory that is not executable, the socket to its runner.
Result<std::vector<sock_filter>> MakeStartFilter();

// From then on, whatever a kernel that found libc's `syscall` tries: the socket, sleeping and
// waking, memory that the process's limits count, buffers that the runner sent. No thread, no
// signal, no limit, no other process.
Result<std::vector<sock_filter>> MakeRunFilter();

}  // namespace warpsmith
