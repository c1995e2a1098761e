// What follows from a task.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/model/devices/device_kind.h"
#include "schema/task.h"

namespace warpsmith {

// One choice of a task's dimensions: name -> size.
using Dims = std::map<std::string, int64_t>;

// For whoever needs it as long as some work on it lasts.
using SharedTask = std::shared_ptr<const Task>;
// A task travels once from one process to another, and is known by a number afterwards.
struct NumberedTask {
  uint64_t number = 0;  // from 1 on
  Task task;
};
using TaskPtr = std::shared_ptr<const NumberedTask>;

// The list that this kind of device takes.
inline const std::vector<Case>& CasesOf(const Task& task, DeviceKind kind) {
  return TraitsOf(kind).cases == CaseList::kGpu ? task.cuda_cases : task.host_cases;
}

}  // namespace warpsmith
