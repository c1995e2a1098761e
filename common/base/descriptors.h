// Pipes, socket pairs, and waiting on a descriptor. Thread-safe.
#pragma once

#include <poll.h>
#include <sys/socket.h>

#include <span>
#include <string_view>
#include <utility>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/unique_fd.h"

namespace warpsmith {

// Both return ends that are closed on exec, or kExhausted. A pipe's first end reads.
[[nodiscard]] Result<std::pair<UniqueFd, UniqueFd>> MakePipe(int flags = 0);
[[nodiscard]] Result<std::pair<UniqueFd, UniqueFd>> MakeSocketPair(int type);

// Returns whether one of poll's `events`, an error or a hang-up occurs within `timeout`.
[[nodiscard]] bool WaitUntilReady(int fd, int16_t events, Duration timeout);

// Sends `head`, `body` and copies of `fds` in one sendmsg without SIGPIPE, and returns its result.
[[nodiscard]] ssize_t SendWithDescriptors(int socket, std::span<const int> fds, int flags,
                                          std::string_view head, std::string_view body = {});

}  // namespace warpsmith
