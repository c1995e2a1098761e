#include "worker/core/earlier_coordinator.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/model/earlier_release.h"

namespace warpsmith {
namespace {

// An episode's job has its group's number below, and its own above: the coordinator counts jobs
// from one on and comes nowhere near.
constexpr int kNumberBits = 40;

JobId JobOfEpisode(JobId group, uint32_t episode) {
  return JobId(group.value() | (uint64_t{episode} + 1) << kNumberBits);
}
JobId GroupOf(JobId job) { return JobId(job.value() & ((1ull << kNumberBits) - 1)); }
uint32_t EpisodeOf(JobId job) { return static_cast<uint32_t>((job.value() >> kNumberBits) - 1); }
bool IsEpisode(JobId job) { return job.value() >> kNumberBits != 0; }
// Tasks that this side numbers lie above those of any coordinator.
uint64_t TaskNumber(JobId group) { return group.value() | 1ull << 63; }

}  // namespace

std::vector<CoordinatorToWorker> EarlierCoordinator::Grant(const AssignJob& grant,
                                                           const RolloutJob& job) {
  groups_[grant.job] = {job, grant.fence, grant.device_index, {}};
  std::vector<CoordinatorToWorker> messages{TaskGiven{TaskNumber(grant.job), job.task}};
  for (uint32_t episode : job.episodes) {
    AssignJob one = grant;
    one.job = JobOfEpisode(grant.job, episode);
    one.task = TaskNumber(grant.job);
    one.body = EpisodeJob{.id = {job.run, job.group, episode},
                          .policy = {job.policy, {}},
                          .turns = job.turns,
                          .reward = job.reward,
                          .seed = job.seed,
                          .min_version = job.min_version};
    messages.push_back(std::move(one));
  }
  return messages;
}

std::vector<CoordinatorToWorker> EarlierCoordinator::Heard(CoordinatorToWorker&& message) {
  std::vector<CoordinatorToWorker> messages;
  if (auto* welcome = std::get_if<WelcomeWorker>(&message)) {
    earlier_ = IsRelease01(welcome->protocol);
    if (!earlier_) groups_.clear();
    for (const HeldLease& held : std::exchange(welcome->adopted, {})) {
      const auto group = groups_.find(held.job);
      if (group == groups_.end()) {
        welcome->adopted.push_back(held);
        continue;
      }
      group->second.fence = held.fence;
      for (uint32_t episode : group->second.job.episodes)
        welcome->adopted.push_back(
            {JobOfEpisode(held.job, episode), held.fence, held.device_index});
    }
  } else if (const auto* grant = std::get_if<AssignJob>(&message); grant && earlier_) {
    if (const auto* job = std::get_if<RolloutJob>(&grant->body)) return Grant(*grant, *job);
  } else if (const auto* cancel = std::get_if<CancelJob>(&message); cancel && earlier_) {
    const auto group = groups_.find(cancel->job);
    if (group != groups_.end() && group->second.fence == cancel->fence) {
      for (uint32_t episode : group->second.job.episodes)
        messages.push_back(CancelJob{JobOfEpisode(cancel->job, episode), cancel->fence});
      groups_.erase(group);
    }
  } else if (const auto* ack = std::get_if<AckTrajectory>(&message)) {
    const auto group = std::find_if(groups_.begin(), groups_.end(), [&](const auto& entry) {
      const RolloutJob& job = entry.second.job;
      return job.run == ack->id.run && job.group == ack->id.group;
    });
    if (group == groups_.end()) return {};
    const auto steps = group->second.steps.extract(ack->id.episode);
    if (steps.empty()) return {};
    const AckSteps all{JobOfEpisode(group->first, ack->id.episode),
                       static_cast<uint32_t>(steps.mapped().size()), true};
    std::erase(group->second.job.episodes, ack->id.episode);
    if (group->second.job.episodes.empty()) groups_.erase(group);
    return {all};
  }
  messages.push_back(std::move(message));
  return messages;
}

WorkerMessage EarlierCoordinator::Whole(const StepsDone& last) {
  const Group& group = groups_.at(GroupOf(last.job));
  const uint32_t episode = EpisodeOf(last.job);
  Trajectory trajectory{.id = {group.job.run, group.job.group, episode},
                        .task = group.job.task.id,
                        .device = devices_.at(static_cast<size_t>(group.device_index)),
                        .finished_at_ms = last.finished_at_ms,
                        .steps = group.steps.at(episode)};
  UseTurns(trajectory);
  return TrajectoryResult{GroupOf(last.job), last.fence, std::move(trajectory)};
}

bool EarlierCoordinator::Say(WorkerMessage& message) {
  if (auto* offer = std::get_if<RegisterWorker>(&message)) {
    std::set<JobId> named;
    std::vector<HeldLease> held;
    for (HeldLease lease : offer->held) {
      if (IsEpisode(lease.job)) lease.job = GroupOf(lease.job);
      if (named.insert(lease.job).second) held.push_back(lease);
    }
    offer->held = std::move(held);
  } else if (auto* progress = std::get_if<Progress>(&message)) {
    if (IsEpisode(progress->job)) progress->job = GroupOf(progress->job);
  } else if (auto* failed = std::get_if<JobFailed>(&message)) {
    if (IsEpisode(failed->job)) failed->job = GroupOf(failed->job);
  } else if (auto* result = std::get_if<EvaluationResult>(&message); result && earlier_) {
    SayAsRelease01(result->evaluation);
  } else if (const auto* done = std::get_if<StepsDone>(&message); done && IsEpisode(done->job)) {
    const auto group = groups_.find(GroupOf(done->job));
    if (group == groups_.end()) return false;
    std::vector<Step>& steps = group->second.steps[EpisodeOf(done->job)];
    steps.resize(std::min<size_t>(steps.size(), done->first));
    steps.insert(steps.end(), done->steps.begin(), done->steps.end());
    if (!done->ended) return false;
    message = Whole(*done);
  }
  return true;
}

}  // namespace warpsmith
