// The tasks that live jobs need, each held once whatever the number of jobs, and known by a number
// of this coordinator's life, so that a task travels to a worker once. Pure; not shared among
// threads.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "common/base/ids.h"
#include "common/model/tasks/task.h"

namespace warpsmith {

class TaskShelf {
 public:
  // An equal task is the same one, as long as somebody holds it.
  TaskPtr Put(const Task& task);
  // Null: no job needs it any more.
  TaskPtr Find(uint64_t number) const;

 private:
  void Sweep();

  std::map<uint64_t, std::weak_ptr<const NumberedTask>> by_number_;
  std::map<TaskId, std::vector<std::weak_ptr<const NumberedTask>>> by_id_;
  uint64_t last_ = 0;
  size_t sweep_at_ = 64;  // entries
};

}  // namespace warpsmith
