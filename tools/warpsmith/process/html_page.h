// Runs the modules of the Python package warpsmith.report, which write HTML pages.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

// Passes each of `texts` to the module as a JSON file, and returns its exit status. The module has
// printed the reason for any status other than 0.
[[nodiscard]] Result<int> WriteHtmlPage(const std::string& module, const std::string& output,
                                        const std::vector<std::string>& texts);

}  // namespace warpsmith
