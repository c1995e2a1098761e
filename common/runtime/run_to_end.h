// Runs a child process until it ends, and captures what it writes.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/runtime/subprocess.h"

namespace warpsmith {

struct RunToEndOptions {
  std::vector<int> capture = {};  // These descriptors of the child become pipes.
  Duration limit = Duration::max();
  size_t max_bytes = size_t{1} << 30;  // It applies to each captured descriptor.
  std::function<bool()> stop = {};     // It is called at least ten times a second.
};

struct EndedChild : ExitReport {
  std::map<int, std::string> captured;  // by the child's descriptor
};

// Returns the errors of Subprocess::Start. It also kills the child, and returns kTimeout after
// `limit`, kUnavailable after `stop`, and kInvalidInput for more output than `max_bytes`.
[[nodiscard]] Result<EndedChild> RunToEnd(SubprocessOptions program,
                                          const RunToEndOptions& options = {});

}  // namespace warpsmith
