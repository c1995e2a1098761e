// The exchange that waits for a KernelBench problem to be imported, and then goes on as another
// exchange. The shell runs the import. Pure.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "common/model/tasks/protocol.h"
#include "gateway/core/exchange.h"

namespace warpsmith {

struct ProblemToImport {
  std::string source;
  ProblemSettings settings = {};
};

// Starts the import unless it is known or under way. Returns the text of the problem's suite or the
// import's error once it has ended, and nothing before. It never blocks.
using PollImport = std::function<std::optional<Result<std::string>>(const ProblemToImport&)>;

using WithSuiteText = std::function<Result<ExchangePtr>(const std::string& suite)>;

// `poll` must outlive the exchange. If it is empty, the reply says that imports are turned off.
[[nodiscard]] ExchangePtr AfterImport(const PollImport& poll, ProblemToImport problem,
                                      WithSuiteText next);

}  // namespace warpsmith
