#include "coordinator/core/lagging_devices.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/model/episodes/agent_steps.h"
#include "common/model/runs/policy_kind.h"

namespace warpsmith {
namespace {

constexpr int64_t kLagVerdictsPerDevice = 64;
constexpr int64_t kLagFactor = 2;
constexpr int64_t kLagPatienceInRound = 4;
// A worker gives a device so many evaluations at once, and runs them even if their jobs move.
constexpr size_t kEvaluationsAtDevice = 8;
constexpr int64_t kHangVerdictsPerDevice = 64;  // These follow the first ones.
constexpr Duration kHangBesideIdleDevice = std::chrono::minutes(5);
constexpr uint32_t kMostLagDoublings = 4;
// A review reads the whole queue, so it waits until this share of it has been replaced.
constexpr int64_t kLagReviewsPerQueue = 16;
constexpr Duration kLagReviewPeriod = std::chrono::seconds(1);

}  // namespace

void LaggingDevices::Review(TimePoint now) {
  bool has_changed = false;
  for (const RunId id : std::exchange(state_.runs_with_new_steps, {})) runs_.try_emplace(id);
  for (auto next = runs_.begin(); next != runs_.end();) {
    auto& [id, lag] = *next;
    const auto live = state_.live.find(id);
    const VerdictQueue* queue = live != state_.live.end() ? &live->second->verdicts : nullptr;
    if (queue == nullptr || queue->size() == 0) {
      has_changed |= !lag.lagging.empty();
      next = runs_.erase(next);
      continue;
    }
    ++next;
    if (queue->arrivals() < lag.next_arrival && now < lag.next_time) continue;
    lag.next_arrival = queue->arrivals() + 1 + (queue->size() / kLagReviewsPerQueue);
    lag.next_time = now + kLagReviewPeriod;
    std::erase_if(lag.hung, [&](const auto& hung) {
      const bool has_recovered = queue->judged_by(hung.first) > hung.second;
      if (has_recovered) ShareQueuesWith(now, *live->second, hung.first);
      return has_recovered;
    });
    const std::set<Device> lagging = ReviewRun(now, *live->second, lag.hung);
    has_changed |= std::exchange(lag.lagging, lagging) != lagging;
  }
  if (has_changed) Publish(now);
}

auto LaggingDevices::DevicesOf(TimePoint now, const TrainingRun& run) const -> std::set<Device> {
  std::set<Device> devices;
  if (!run.device()) return devices;
  const DeviceWish wish = run.Wish(*run.device());
  for (const auto& [id, worker] : state_.workers.all()) {
    if (worker.leaving || state_.workers.torpid(worker, now) || !worker.Can(run.spec().policy))
      continue;
    for (int32_t index = 0; index < std::ssize(worker.offer.devices); ++index)
      if (wish.Suits(worker.offer.devices[static_cast<size_t>(index)], worker.offer) &&
          (!worker.closed.contains(index) || worker.lagging.contains(index)))
        devices.emplace(id, index);
  }
  return devices;
}

auto LaggingDevices::ReviewRun(TimePoint now, const TrainingRun& run, HungDevices& hung)
    -> std::set<Device> {
  const std::vector<VerdictQueue::Waiting> all = run.verdicts.OldestFirst();
  if (std::ranges::none_of(all, [&](const VerdictQueue::Waiting& one) {
        return one.judged_elsewhere >= kLagVerdictsPerDevice ||
               now - one.since >= kHangBesideIdleDevice;
      }))
    return {};
  std::map<Device, std::vector<VerdictQueue::Waiting>> queues;
  for (const VerdictQueue::Waiting& waiting : all)
    if (const Lease* lease = state_.leases.Find(waiting.job); lease && lease->confirmed())
      queues[waiting.device].push_back(waiting);
  std::set<Device> others = DevicesOf(now, run), lagging;
  const int64_t peers = std::max<int64_t>(std::ssize(others) - 1, 1);
  const bool has_idle_device =
      std::ranges::any_of(others, [&](const Device& other) { return !queues.contains(other); });
  // A round loads the devices unevenly, and a task that moves needs its baselines built again.
  const int64_t patience = run.validation.running() != nullptr ? kLagPatienceInRound : 1;
  std::vector<std::pair<JobId, bool>> moving;
  for (const auto& [device, queue] : queues) {
    // A device serves its jobs in rounds, so the others' queues alone explain some of the wait.
    const int64_t least_limit = patience * kLagVerdictsPerDevice * peers;
    const int64_t limit = least_limit + (2 * (std::ssize(all) - std::ssize(queue)));
    const int64_t lag_limit = hung.contains(device) ? least_limit : limit;
    const auto hangs = [&](const VerdictQueue::Waiting& one) {
      const int factor = 1 << std::min(state_.jobs.Find(one.job)->attempt - 1, kMostLagDoublings);
      if (run.AwaitsPreparation(one.job) && one.judged_here > 0) return false;
      return one.judged_elsewhere - one.excused >=
                 limit + (kHangVerdictsPerDevice * peers * factor) ||
             (has_idle_device && one.judged_here == 0 && !run.AwaitsPreparation(one.job) &&
              now - one.since >= factor * kHangBesideIdleDevice);
    };
    const auto lags = [&](const VerdictQueue::Waiting& one) {
      const bool is_late = one.judged_elsewhere - one.excused >= lag_limit &&
                           !run.AwaitsPreparation(one.job) &&
                           one.judged_elsewhere > kLagFactor * peers * one.judged_here;
      return is_late || (one.judged_here == 0 && hangs(one));
    };
    if (std::ranges::none_of(queue, lags)) continue;
    lagging.insert(device);
    if (queue.front().judged_here == 0) hung[device] = run.verdicts.judged_by(device);
    others.erase(device);
    for (size_t place = 0; place < queue.size(); ++place) {
      const VerdictQueue::Waiting& one = queue[place];
      if (hangs(one) || (place >= kEvaluationsAtDevice && !run.AwaitsPreparation(one.job)))
        moving.emplace_back(one.job, hangs(one));
    }
  }
  if (others.empty()) return {};
  if (!AgentOf(PolicyOf(run.spec())).empty()) return lagging;
  for (const auto& [id, hangs] : moving) {
    Job& job = *state_.jobs.Find(id);
    // An episode returns to a worker that it has left only from a hang, so no queue can bounce.
    const auto can_take = [&, may_return = hangs](const Device& other) {
      if (!may_return && job.avoid.contains(other.first)) return false;
      return job.model.empty() ||
             state_.workers.Find(other.first)->DeviceModel(other.second) == job.model;
    };
    if (std::ranges::none_of(others, can_take)) continue;
    job.avoid.insert(state_.leases.Find(id)->worker);
    Move(now, job);
  }
  return lagging;
}

// The dispatch gives the episodes to the least loaded worker. Only those move whose task the
// recovered one has prepared, and that no device has begun to evaluate.
void LaggingDevices::ShareQueuesWith(TimePoint now, const TrainingRun& run,
                                     const Device& recovered) {
  const std::set<Device> devices = DevicesOf(now, run);
  if (!devices.contains(recovered) || !AgentOf(PolicyOf(run.spec())).empty()) return;
  const Worker& worker = *state_.workers.Find(recovered.first);
  const size_t share = static_cast<size_t>(run.verdicts.size()) / devices.size();
  std::map<Device, size_t> lengths;
  std::vector<JobId> surplus;
  for (const VerdictQueue::Waiting& one : run.verdicts.OldestFirst())
    if (++lengths[one.device] > std::max(share, kEvaluationsAtDevice) && one.device != recovered)
      surplus.push_back(one.job);
  for (const JobId id : surplus) {
    Job& job = *state_.jobs.Find(id);
    const Lease* lease = state_.leases.Find(id);
    if (lengths[recovered] >= share) return;
    if (lease == nullptr || !lease->confirmed() || job.failures > 0 ||
        !worker.tasks.Contains(job.episode()->task))
      continue;
    ++lengths[recovered];
    job.avoid.erase(worker.id);
    Move(now, job);
  }
}

void LaggingDevices::Move(TimePoint now, Job& job) {
  const Lease lease = *state_.leases.Find(job.id);
  outbox_.Say("episode_moved",
              {{"job", std::to_string(job.id.value())}, {"worker", lease.worker.value()}});
  lifecycle_.TellCancelled(lease);
  lifecycle_.HandBack(now, job);
}

void LaggingDevices::Publish(TimePoint now) {
  std::map<WorkerId, std::set<int32_t>> of_worker;
  for (const auto& [id, lag] : runs_)
    for (const auto& [worker, device] : lag.lagging) of_worker[worker].insert(device);
  for (auto& [id, worker] : state_.workers.all())
    if (worker.lagging != of_worker[id]) {
      worker.lagging = of_worker[id];
      fleet_.CloseDevices(now, worker);
      state_.vacancies.Changed(worker);
    }
}

}  // namespace warpsmith
