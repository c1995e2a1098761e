// Lets another program decide how long a simulated evaluator's work takes. The throughput benchmark
// does that on its virtual clock (benchmarks/throughput/worker_socket.py).
//
// The evaluator sends the line "ID KIND DEVICE TASK" over a Unix socket for each piece of work. The
// program replies with the line "ID" when that work has ended, or with "ID failed". It must end a
// device's evaluations and preparations in their order of arrival.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "common/base/result.h"
#include "common/base/unique_fd.h"

namespace warpsmith {

// Thread-safe.
class ExternalClock {
 public:
  // The argument is false if the work failed, or the connection closed before it ended.
  using Ended = std::function<void(bool)>;

  // kInvalidInput: the path is too long. kUnavailable: no program listens there.
  [[nodiscard]] static Result<std::unique_ptr<ExternalClock>> Connect(const std::string& path);

  explicit ExternalClock(UniqueFd socket);
  ~ExternalClock();

  // `kind` is "evaluate", "prepare" or "build". `ended` is called exactly once, on any thread, and
  // at the latest in the destructor.
  void Start(std::string_view kind, int device, std::string_view task, Ended ended);

 private:
  void ReadReplies();
  void End(std::string_view reply);

  const UniqueFd socket_;
  std::mutex send_mutex_;  // The reader never takes it, so a full socket cannot cause a deadlock.
  std::mutex mutex_;       // It guards the next three members.
  bool closed_ = false;
  uint64_t last_id_ = 0;
  std::map<uint64_t, Ended> open_;
  std::jthread reader_;
};

}  // namespace warpsmith
