#include "generator/fusion/target.h"

#include <algorithm>

#include "common/suite/task_shapes.h"

namespace warpsmith::fusion {

Dims Target::ValuesOf(const Task& task, const Case& listed) {
  Dims values = listed.dims;
  for (const ScalarSpec& scalar : task.scalars)
    if (!IsFloating(scalar.dtype))
      values[scalar.name] = IntegerScalarValue(scalar, listed.dims).value_or(0);
  return values;
}

Target::Target(const Task& task, const DeviceFacts& device) : task_(&task), device_(&device) {
  for (const CaseRole role : {CaseRole::kTrain, CaseRole::kHoldout, CaseRole::kEdge}) {
    for (const Case& listed : CasesOf(task, device.kind)) {
      if (listed.role != role) continue;
      Dims values = ValuesOf(task, listed);
      if (role != CaseRole::kEdge) timed_.push_back(values);
      cases_.push_back(std::move(values));
    }
  }
  ranges_ = SizeRanges(cases_);
}

int64_t Target::Typical(const Index& size) const { return size.Evaluate(timed_.front()); }

int64_t Target::LargestTimed(const Index& size) const {
  int64_t largest = 0;
  for (const Dims& values : timed_) largest = std::max(largest, size.Evaluate(values));
  return largest;
}

int64_t Target::SmallestTimed(const Index& size) const {
  int64_t smallest = Typical(size);
  for (const Dims& values : timed_) smallest = std::min(smallest, size.Evaluate(values));
  return smallest;
}

std::optional<int64_t> Target::FixedValue(const Index& size) const {
  if (SmallestTimed(size) != LargestTimed(size)) return std::nullopt;
  return Typical(size);
}

bool Target::IsMultiple(const Index& size, int64_t factor) const {
  return std::ranges::all_of(
      timed_, [&](const Dims& values) { return size.Evaluate(values) % factor == 0; });
}

int64_t Target::Parallelism() const {
  constexpr int64_t kThreadsPerMultiprocessor = 1024;
  return is_host() ? 1 : device_->sm_count * kThreadsPerMultiprocessor;
}

std::vector<int64_t> PowersOfTwo(int64_t least, int64_t most) {
  std::vector<int64_t> values = {least};
  while (values.back() * 2 <= most) values.push_back(values.back() * 2);
  return values;
}

}  // namespace warpsmith::fusion
