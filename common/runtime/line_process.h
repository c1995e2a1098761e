// A child that stays alive between requests, because it is slow to start. It reads one request per
// line, and writes one reply per line.
#pragma once

#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/unique_fd.h"
#include "common/runtime/subprocess.h"

namespace warpsmith {

// One thread owns the object, because the kernel ends a child with the thread that started it.
// Destruction kills the child.
class LineProcess {
 public:
  // The child gets its end of the connection as each of `descriptors`.
  explicit LineProcess(SubprocessOptions program, std::vector<int> descriptors = {0, 1})
      : program_(std::move(program)), descriptors_(std::move(descriptors)) {}

  [[nodiscard]] bool running() { return child_.running(); }
  [[nodiscard]] pid_t pid() const { return child_.pid(); }
  // Starts the child unless it is running.
  [[nodiscard]] Status Start();

  // Sends a line to the started child, and returns its reply without the newline. Without a
  // request, it only reads a line. After any failure the child's process group is dead. The result
  // is kTimeout after `limit` on the RunningClock, or after `stop`. It is kUnavailable if the child
  // ends, with the last line of the file `program.stderr_path`.
  [[nodiscard]] Result<std::string> Ask(const std::optional<std::string>& request, Duration limit,
                                        const std::stop_token& stop = {});

 private:
  [[nodiscard]] Result<std::string> Exchange(std::string_view unsent, Duration limit,
                                             const std::stop_token& stop);
  [[nodiscard]] std::string WhyItEnded();

  const SubprocessOptions program_;
  const std::vector<int> descriptors_;
  UniqueFd socket_;
  Subprocess child_;
};

}  // namespace warpsmith
