// Writes a profile as every command, tool and agent gets it. Pure.
#pragma once

#include <string>
#include <string_view>

#include "common/model/tasks/task.h"
#include "schema/outcome.h"

namespace warpsmith {

// Returns, for example, "cols=512, rows=64".
[[nodiscard]] std::string SizesText(const Dims& dims);

// Returns the name under which users know a baseline, such as "torch.compile".
[[nodiscard]] std::string BaselineTitle(std::string_view baseline);

// Returns, for example, "torch.compile 12.5 us".
[[nodiscard]] std::string BaselineTimeText(std::string_view baseline, double us);

// Returns whole lines with each step's time, its work against the rooflines, and its bottleneck.
// The text is empty if the evaluation has no profile.
[[nodiscard]] std::string ProfileText(const Evaluation& evaluation);

}  // namespace warpsmith
