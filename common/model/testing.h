// Records as an honest worker makes them, for tests.
#pragma once

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/task.h"

namespace warpsmith {

// Correct, and so much faster than eager PyTorch on each train case of the task.
inline Correct MeasuredOn(const Task& task, double speedup, DeviceKind kind = DeviceKind::kHost) {
  Correct correct{.measurements = {}, .speedup = speedup};
  for (const Case& timed : CasesOf(task, kind))
    if (timed.role == CaseRole::kTrain)
      correct.measurements.push_back({.timed_case = timed,
                                      .device_kind = kind,
                                      .candidate_us = 100 / speedup,
                                      .baseline_us = 100,
                                      .speedup = speedup,
                                      .speedup_low = speedup,
                                      .speedup_high = speedup});
  return correct;
}

}  // namespace warpsmith
