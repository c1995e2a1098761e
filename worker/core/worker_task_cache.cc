#include "worker/core/worker_task_cache.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "common/model/messages/known.h"

namespace warpsmith {
namespace {

constexpr size_t kTasksHeld = 256;

}  // namespace

void WorkerTaskCache::On(TaskGiven given) {
  // Another life's coordinator gave the number to another task.
  if (!state_.link.registered() || given.epoch != state_.link.epoch()) return;
  tasks_asked_.erase(given.number);
  if (tasks_.contains(given.number)) return;
  std::vector<WorkerJob*> waiting;
  for (auto& [id, job] : state_.jobs)
    if (!job.task && job.task_number == given.number) waiting.push_back(state_.Find(id));
  if (const Status known = CheckKnown(given.task); !known) {
    for (const WorkerJob* job : waiting)
      lifecycle_.FailJob(job->id, InfrastructureKind::kInternal, known.error().message);
    return;
  }
  const auto task = Hold(given.number, std::move(given.task));
  for (WorkerJob* job : waiting) job->task = task;
}

TaskPtr WorkerTaskCache::Hold(uint64_t number, Task task) {
  // What no job needs any more is let go of once there are many.
  if (tasks_.size() >= kTasksHeld)
    std::erase_if(tasks_, [](const auto& item) { return item.second.use_count() == 1; });
  std::set<uint64_t> taken;
  for (const auto& [its_number, held] : tasks_) taken.insert(held->number);
  for (const auto& [id, job] : state_.jobs)
    if (job.task) taken.insert(job.task->number);
  uint64_t own = 1;
  while (taken.contains(own)) ++own;
  tasks_of_policy_.erase(own);  // it may know another by this number
  auto held = std::make_shared<const NumberedTask>(NumberedTask{own, std::move(task)});
  return tasks_[number] = std::move(held);
}

TaskPtr WorkerTaskCache::FindOrRequest(uint64_t number) {
  if (const auto known = tasks_.find(number); known != tasks_.end()) return known->second;
  tasks_asked_.try_emplace(number, state_.now);
  return nullptr;
}

void WorkerTaskCache::SendToPolicy(const NumberedTask& task) {
  if (tasks_of_policy_.insert(task.number).second) outbox_.Ask(GiveTask{task.number, task.task});
}

void WorkerTaskCache::ForgetNumbers() {
  tasks_.clear();
  tasks_asked_.clear();
}

std::optional<TimePoint> WorkerTaskCache::NextDeadline() const {
  if (!state_.link.registered() || tasks_asked_.empty()) return std::nullopt;
  return std::ranges::min(tasks_asked_ | std::views::values);
}

void WorkerTaskCache::Poll() {
  if (!state_.link.registered()) return;
  std::erase_if(tasks_asked_, [&](const auto& asked) {
    return std::none_of(state_.jobs.begin(), state_.jobs.end(), [&](const auto& item) {
      return !item.second.task && item.second.task_number == asked.first;
    });
  });
  for (auto& [number, again] : tasks_asked_) {
    if (state_.now < again) continue;
    outbox_.Send(AskTask{number});
    again = state_.now + state_.options.resend_after;
  }
}

}  // namespace warpsmith
