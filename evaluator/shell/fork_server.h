// The worker's side of the Python fork server (python/src/warpsmith/recorder/server.py), which
// imports PyTorch once and forks one sandboxed process per request.
//
// A request is a packet with a directory that the process may read, and two sockets. If a NUL byte
// ends the packet, the server first imports Triton. The process exchanges lines with the worker on
// the data socket, which the server never reads. The status socket is trusted, because the process
// closes it before it executes a solution:
//
//   process -> worker   "started", "problem MESSAGE" or "internal MESSAGE"
//   worker -> server    The end of the stream kills the process.
//   server -> worker    "exit CODE", where a negative code is a signal.
#pragma once

#include <filesystem>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/unique_fd.h"

namespace warpsmith {

// The process is killed when `status` is closed.
struct ForkedProcess {
  UniqueFd data;
  UniqueFd status;
};

// Returns the next packet. The result is empty at the end of the stream, and absent after `limit`.
[[nodiscard]] std::optional<std::string> ReceivePacket(int socket, Duration limit);

// Thread-safe. The server starts on first use, starts again if it has died, and ends with this
// object.
class ForkServer {
 public:
  struct Options {
    std::filesystem::path
        log_directory;  // If it is empty, the server shares this process's stderr.
    std::vector<int> cores;
  };

  explicit ForkServer(Options options) : options_(std::move(options)) {}

  // kMissing: there is no Python with PyTorch, and the message gives the remedy.
  [[nodiscard]] Result<ForkedProcess> Fork(const std::filesystem::path& readable, bool triton);

 private:
  Status Start();

  const Options options_;
  std::mutex mutex_;
  UniqueFd control_;
  std::jthread owner_;  // The kernel ends a child with the thread that started it.
};

}  // namespace warpsmith
