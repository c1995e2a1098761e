// The baselines that PyTorch's compiler builds, and that runs and evaluation jobs can name.
#pragma once

#include <array>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "schema/outcome.h"
#include "schema/task.h"

namespace warpsmith {

// These are `torch.compile` in its default mode and with `mode="max-autotune"`.
constexpr std::string_view kCompileBaseline = "compile";
constexpr std::string_view kMaxAutotuneBaseline = "max-autotune";
inline constexpr std::array<std::string_view, 2> kCompiledBaselines = {kCompileBaseline,
                                                                       kMaxAutotuneBaseline};

// Returns kInvalidInput, with the known names, if a name is not that of a compiled baseline.
[[nodiscard]] Status CheckBaselines(std::span<const std::string> names);

// Returns the speed-up over `compile`, or 0 unless the outcome is correct and was timed against it.
[[nodiscard]] double SpeedupOverCompile(const Outcome& outcome);

// Returns the speed-up over the faster of eager PyTorch and `compile`, or 0 if either one is 0.
[[nodiscard]] constexpr double SpeedupOverFaster(double over_eager, double over_compile) {
  return over_eager < over_compile ? over_eager : over_compile;
}

// Returns the geometric mean of one time over the cases that were timed against `baseline`, or 0.
[[nodiscard]] double MeanTimeUs(const Correct& correct, std::string_view baseline,
                                double Measurement::*time);

}  // namespace warpsmith
