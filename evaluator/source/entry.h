// Finds the host function of a launcher that takes the task's buffers and sizes. Pure.
#pragma once

#include "evaluator/source/program.h"

namespace warpsmith {

struct LauncherEntry {
  size_t unit = 0;
  const Declaration* function = nullptr;  // It points into the unit's host pass.
};

// Returns the function `solve` or `solution`. Without one, it returns the only function that takes
// a pointer, launches a kernel directly or through others, and is not called by another such
// function. `extern "C"` and then a name such as `launch` break a tie.
[[nodiscard]] Result<LauncherEntry> FindLauncherEntry(const SourceProgram& program);

}  // namespace warpsmith
