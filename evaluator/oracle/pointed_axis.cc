#include "evaluator/oracle/pointed_axis.h"

#include <algorithm>
#include <string>
#include <vector>

namespace warpsmith {

int64_t PointedAxis(const InputSpec& input, const OutputSpec& output) {
  const std::vector<std::string>&of = input.shape, &by = output.shape;
  const auto last = static_cast<int64_t>(of.size()) - 1;
  const bool one = std::all_of(by.begin(), by.end(), [](const auto& size) { return size == "1"; });
  if (one && of.size() > 1) return kAllAxes;
  for (int64_t axis = last; axis >= 0; --axis) {
    std::vector<std::string> others = of;
    others.erase(others.begin() + axis);
    if (others == by) return axis;
    if (by.size() != of.size() || by[static_cast<size_t>(axis)] == of[static_cast<size_t>(axis)])
      continue;
    std::vector<std::string> rest = by;
    rest.erase(rest.begin() + axis);
    if (others == rest) return axis;
  }
  return kLastAxis;
}

}  // namespace warpsmith
