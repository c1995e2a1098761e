// The time for which an evaluation occupied its device.
#pragma once

#include "schema/outcome.h"

namespace warpsmith {

// A longer time than this, a negative one or NaN is a worker's error, and counts as 0.
constexpr double kMaxDeviceSeconds = 86'400;

// Adds up the stages that hold the device, which are all but the compilation.
[[nodiscard]] inline double DeviceSecondsOf(const Evaluation& evaluation) {
  double seconds = 0;
  for (const StageTime& stage : evaluation.stages)
    if (stage.stage != Stage::kCompile && stage.ms > 0 && stage.ms <= 1000 * kMaxDeviceSeconds)
      seconds += stage.ms / 1000;
  return seconds;
}

}  // namespace warpsmith
