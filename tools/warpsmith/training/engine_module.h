// Runs a module of the Python package in engine/.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

// Runs the module in the foreground and returns its exit status.
[[nodiscard]] Result<int> RunEngineModule(const std::string& module,
                                          const std::vector<std::string>& arguments);

}  // namespace warpsmith
