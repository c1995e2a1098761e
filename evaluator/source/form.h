// Determines which form a candidate is written in. Pure, and linear in the source.
#pragma once

#include <string_view>

#include "common/base/result.h"
#include "schema/plan.h"

namespace warpsmith {

// Returns `plan` for a source with a launch plan, `modelNew` for Python that defines ModelNew,
// `pythonFunction` for Python that defines `solve`, and `launcher` for CUDA whose host code
// launches kernels. Any other CUDA source counts as `plan`, so that its author gets the plan
// parser's error.
//
// Returns kInvalidInput for other Python. The message suits a Rejected outcome.
[[nodiscard]] Result<CandidateForm> FormOf(std::string_view source);

}  // namespace warpsmith
