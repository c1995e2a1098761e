// The Python process that traces references (python/src/warpsmith/graphs).
#pragma once

#include <string>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/unique_fd.h"
#include "common/runtime/subprocess.h"

namespace warpsmith {

// Thread-compatible. The process ends with this object or with the thread that started it.
class TracerProcess {
 public:
  // Returns once the process has loaded PyTorch. kMissing: there is no Python with PyTorch.
  [[nodiscard]] static Result<TracerProcess> Start();

  // Returns a digest of the tracer's source files.
  [[nodiscard]] static std::string Version();

  // Sends one line and returns the line that answers it. After kTimeout, or kUnavailable for a
  // process that ended, the object is of no further use.
  [[nodiscard]] Result<std::string> Ask(const std::string& request, Duration limit);

 private:
  Result<std::string> ReadLine(Duration limit);

  Subprocess child_;
  UniqueFd socket_;
};

}  // namespace warpsmith
