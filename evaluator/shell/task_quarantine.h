// Tracks tasks that crash or hang the oracle, so that the device stays available for other tasks.
// The class is pure, and belongs to one device slot's thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/model/tasks/task.h"

namespace warpsmith {

class TaskQuarantine {
 public:
  // Counts an oracle's death, and returns how many the task has caused since it last completed.
  int CountDeath(const SharedTask& task);
  // Forgets the task's deaths.
  void Clear(const Task& task);
  void Hold(const SharedTask& task, std::string why, TimePoint until);
  // Returns why the task may not run now, or nothing if it may.
  [[nodiscard]] std::optional<std::string> WhyHeld(const Task& task, TimePoint now) const;

 private:
  struct Entry {
    SharedTask task;
    int deaths = 0;
    TimePoint until{};
    std::string why;
  };
  Entry& EntryOf(const SharedTask& task);

  std::vector<Entry> entries_;  // The oldest entry is first.
};

// Returns a trivial task. An oracle that admits it shows that its device works.
[[nodiscard]] SharedTask ControlTask();

}  // namespace warpsmith
