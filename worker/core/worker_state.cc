#include "worker/core/worker_state.h"

#include <algorithm>

namespace warpsmith {

WorkerJob* WorkerState::Find(JobId id) {
  auto it = jobs.find(id);
  if (it == jobs.end()) return nullptr;
  agenda.Touch(id);
  return &it->second;
}

void WorkerState::TouchAll() {
  for (const auto& [id, job] : jobs) agenda.Touch(id);
}

void WorkerState::Erase(JobId id) {
  constexpr size_t kErasedEpisodes = 256;
  if (jobs.at(id).episode() != nullptr) erased_episodes.emplace_back(id, jobs.at(id).fence);
  if (erased_episodes.size() > kErasedEpisodes) erased_episodes.pop_front();
  unsettled -= jobs.at(id).unsettled;
  lanes.Forget(id);
  agenda.Forget(id);
  under_way.erase(id);
  for_policy.erase(id);
  jobs.erase(id);
}

bool WorkerState::HoldsUnfinished() const {
  return std::ranges::any_of(under_way, [&](JobId id) { return !jobs.at(id).Finished(); });
}

Duration WorkerState::RenewInterval() const {
  return std::max(link.lease() / 3, options.progress_interval);
}

}  // namespace warpsmith
