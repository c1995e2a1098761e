// Finds the earliest of several optional deadlines.
#pragma once

#include <optional>

#include "common/base/clock.h"

namespace warpsmith {

struct EarliestDeadline {
  void operator()(std::optional<TimePoint> when) {
    if (when && (!next || *when < *next)) next = when;
  }
  std::optional<TimePoint> next;
};

}  // namespace warpsmith
