// Renders each declaration as a host compiler sees it. A kernel becomes a stub, and a __device__
// function loses its body. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "evaluator/source/program.h"
#include "evaluator/source/reachability.h"

namespace warpsmith {

// The stub of an overloaded kernel has a static variable with this prefix and the kernel's number
// from NumberOverloadedKernels, in kOverloadDigits digits.
constexpr std::string_view kOverloadMarker = "warpsmith_overload_";
constexpr int kOverloadDigits = 6;

// Returns the fragments of all translation units, in their order.
[[nodiscard]] std::vector<Fragment> HostFragments(const SourceProgram& program);

}  // namespace warpsmith
