// Tells a problem's weights from the arguments of its `forward`. Pure.
//
// The task's binding decides, because a recording is untrusted.
#pragma once

#include <string_view>

#include "schema/task.h"

namespace warpsmith {

// Returns whether the input holds only parameters or buffers of the problem's module.
[[nodiscard]] bool IsWeight(const Task& task, std::string_view input);

// Returns whether work on weights alone stays in the timed region. The tasks of `optimize` ask for
// that, because their kernels repeat this work in every call.
[[nodiscard]] bool TimesWorkOnWeights(const Task& task);

}  // namespace warpsmith
