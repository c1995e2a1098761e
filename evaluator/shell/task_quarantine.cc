#include "evaluator/shell/task_quarantine.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace warpsmith {

TaskQuarantine::Entry& TaskQuarantine::EntryOf(const SharedTask& task) {
  constexpr size_t kMostEntries = 256;
  for (Entry& entry : entries_)
    if (*entry.task == *task) return entry;
  if (entries_.size() == kMostEntries) entries_.erase(entries_.begin());
  return entries_.emplace_back(Entry{.task = task});
}

int TaskQuarantine::CountDeath(const SharedTask& task) { return ++EntryOf(task).deaths; }

void TaskQuarantine::Clear(const Task& task) {
  std::erase_if(entries_, [&](const Entry& entry) { return *entry.task == task; });
}

void TaskQuarantine::Hold(const SharedTask& task, std::string why, TimePoint until) {
  Entry& entry = EntryOf(task);
  entry.why = std::move(why);
  entry.until = until;
}

std::optional<std::string> TaskQuarantine::WhyHeld(const Task& task, TimePoint now) const {
  for (const Entry& entry : entries_)
    if (now < entry.until && *entry.task == task) return entry.why;
  return std::nullopt;
}

SharedTask ControlTask() {
  Task task{.id = TaskId("warpsmith/control"),
            .inputs = {{.name = "x", .shape = {"n"}}},
            .outputs = {{.name = "y", .shape = {"n"}, .rtol = 1e-5}},
            .reference = "def reference(x: Tensor) -> Tensor:\n    return x * 2\n"};
  task.host_cases = task.cuda_cases = {{CaseRole::kTrain, {{"n", 1024}}}};
  return std::make_shared<const Task>(std::move(task));
}

}  // namespace warpsmith
