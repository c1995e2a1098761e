// The device and the sizes that a candidate is tuned for. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/model/tasks/task.h"
#include "generator/fusion/index.h"
#include "generator/fusion/size_ranges.h"
#include "schema/device.h"

namespace warpsmith::fusion {

class Target {
 public:
  // The task has a train case for this kind of device. Both arguments outlive the target.
  Target(const Task& task, const DeviceFacts& device);

  // Returns a case's dimensions and the task's integer scalars.
  static Dims ValuesOf(const Task& task, const Case& listed);

  [[nodiscard]] const Task& task() const { return *task_; }
  [[nodiscard]] const DeviceFacts& device() const { return *device_; }
  // The host device runs a block's threads in sequence, so it favors other schedules than a GPU.
  [[nodiscard]] bool is_host() const { return device_->kind == DeviceKind::kHost; }
  // g++ ignores `#pragma unroll`.
  [[nodiscard]] bool unrolls_on_request() const { return !is_host(); }
  [[nodiscard]] const std::vector<Dims>& cases() const { return cases_; }
  [[nodiscard]] const SizeRanges& ranges() const { return ranges_; }

  // Returns a size in the first train case.
  [[nodiscard]] int64_t Typical(const Index& size) const;
  // Returns the largest value of a size in the train and holdout cases.
  [[nodiscard]] int64_t LargestTimed(const Index& size) const;
  [[nodiscard]] int64_t SmallestTimed(const Index& size) const;
  // Returns the value of a size if it is the same in all train and holdout cases.
  [[nodiscard]] std::optional<int64_t> FixedValue(const Index& size) const;
  // Returns whether a size is a multiple of `factor` in every train and holdout case.
  [[nodiscard]] bool IsMultiple(const Index& size, int64_t factor) const;
  // Returns the number of threads that keep the device busy.
  [[nodiscard]] int64_t Parallelism() const;

 private:
  const Task* task_;
  const DeviceFacts* device_;
  std::vector<Dims> cases_;
  std::vector<Dims> timed_;
  SizeRanges ranges_;
};

// Returns the powers of two from `least` to `most`, or only `least` if `most` is smaller.
std::vector<int64_t> PowersOfTwo(int64_t least, int64_t most);

}  // namespace warpsmith::fusion
