#include "learner/core/batches.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/model/episodes/trajectory.h"
#include "common/model/runs/discards.h"
#include "common/model/runs/staleness.h"
#include "learner/core/advantages.h"

namespace warpsmith {

void TrainedLine::Advance(PolicyVersion next) {
  CHECK(next > current_ && next.step >= current_.step, "a line goes forward");
  if (next.incarnation != current_.incarnation) ancestors_.push_back(current_);
  current_ = next;
}

bool TrainedLine::Contains(const PolicyVersion& version) const {
  if (version == PolicyVersion{}) return true;
  if (version.incarnation == current_.incarnation) return version.step <= current_.step;
  return std::any_of(ancestors_.begin(), ancestors_.end(), [&](const PolicyVersion& last) {
    return last.incarnation == version.incarnation && version.step <= last.step;
  });
}

bool Batches::IsKnown(uint64_t seq) const {
  return watermark_.Contains(seq) || pending_.contains(seq) ||
         std::any_of(gone_.begin(), gone_.end(),
                     [&](const ConsumedTrajectory& gone) { return gone.publish_seq == seq; });
}

bool Batches::Add(uint64_t seq, Trajectory trajectory) {
  if (IsKnown(seq)) return false;
  const EpisodeSummary episode = Summarize(trajectory);
  const bool trainable = IsTrainable(trajectory);
  pending_.emplace(seq, Pending{std::move(trajectory), episode, trainable});
  return true;
}

bool Batches::Drop(uint64_t seq) {
  if (IsKnown(seq)) return false;
  gone_.push_back({.publish_seq = seq, .fate = Fate::kDropped});
  ++unreadable_;
  AddDiscards({.dropped = 1}, discards_);
  return true;
}

void Batches::Consume(uint64_t seq, Fate fate, Batch& batch) {
  CHECK(watermark_.Add(seq), "a trajectory is consumed once");
  batch.consumed.push_back({.publish_seq = seq, .fate = fate});
}

void Batches::GiveUp(uint64_t seq, Fate fate) {
  gone_.push_back({.publish_seq = seq, .fate = fate});
  const Trajectory& trajectory = pending_.at(seq).trajectory;
  gone_groups_.insert(trajectory.id.group);
  DiscardCount count{.task = trajectory.task,
                     .max_reply_tokens = trajectory.left_out ? trajectory.left_out_reply_tokens
                                                             : ReplyTokensOf(trajectory.steps)};
  ++(fate == Fate::kStale ? count.stale : count.dropped);
  AddDiscards(std::move(count), discards_);
  if (fate == Fate::kDropped) dropped_.push_back(AsDropped(trajectory));
  pending_.erase(seq);
}

Batches::Groups Batches::Sieve(const TrainedLine& line) {
  order_.Advance([this](uint64_t end_seq) { return HasAllBelow(end_seq); });
  Groups groups;
  for (auto it = pending_.begin(); it != pending_.end();) {
    const auto& [seq, pending] = *it++;
    const GroupId group = pending.trajectory.id.group;
    if (!pending.trainable) {
      if (pending.episode.rewarded && IsInTime(pending.episode, line)) ++lost_[group];
      GiveUp(seq, Fate::kDropped);
      continue;
    }
    if (!IsInTime(pending.episode, line)) {
      GiveUp(seq, Fate::kStale);
      continue;
    }
    groups[group].push_back(seq);
  }
  std::erase_if(groups, [&](const auto& members) {
    const bool alone = members.second.size() < 2 && IsWhole(members.first);
    if (alone) {
      ++lost_[members.first];
      GiveUp(members.second.front(), Fate::kDropped);
    }
    return alone;
  });
  if (ReplacesGroups(algorithm_)) ReplaceGroupsWithoutGradient(groups);
  return groups;
}

void Batches::ReplaceGroupsWithoutGradient(Groups& groups) {
  std::erase_if(groups, [&](const auto& group) {
    const std::vector<uint64_t>& members = group.second;
    if (!IsWhole(group.first)) return false;
    std::optional<bool>& has_gradient = pending_.at(members.front()).group_has_gradient;
    if (!has_gradient) {
      std::vector<const Trajectory*> episodes;
      for (const uint64_t seq : members) episodes.push_back(&pending_.at(seq).trajectory);
      has_gradient = signals_.Judge(algorithm_, episodes);
    }
    if (*has_gradient || replaced_groups_ >= algorithm_.max_replaced_groups) return false;
    ++replaced_groups_;
    replaced_.insert(replaced_.end(), members.begin(), members.end());
    for (const uint64_t seq : members) GiveUp(seq, Fate::kDropped);
    return true;
  });
}

bool Batches::IsInTime(const EpisodeSummary& episode, const TrainedLine& line) const {
  return line.Contains(episode.oldest) &&
         line.StepsBehind(episode.oldest) <= static_cast<uint64_t>(algorithm_.staleness);
}

bool Batches::AdmissionMayWait(const Groups& groups, uint64_t steps_left) const {
  std::map<GroupId, size_t> members = lost_;
  for (const auto& [id, numbers] : groups) members[id] += numbers.size();
  size_t counted = unreadable_, alone = 0;
  for (const auto& [id, count] : members) {
    if (count > 1)
      counted += count;
    else
      ++alone;
  }
  counted += std::min(alone, unreadable_);  // which may have been their peers
  const auto batches =
      std::min<uint64_t>(std::min(algorithm_.staleness + 1, kMaxFinishedBatches), steps_left);
  const auto is_trainable = [&](const auto& group) { return order_.IsTrainable(group.first); };
  return !order_.AwaitsAnyGroup() && std::ranges::all_of(groups, is_trainable) &&
         counted >= batches * static_cast<size_t>(algorithm_.batch_episodes);
}

FinishedEpisodes Batches::FinishedOf(const Groups& groups, GroupId group) const {
  FinishedEpisodes finished;
  const auto members = groups.find(group);
  if (members == groups.end()) return finished;
  finished.count = members->second.size();
  for (const uint64_t seq : members->second)
    finished.oldest_step = std::min(finished.oldest_step, pending_.at(seq).episode.oldest.step);
  return finished;
}

void Batches::Take(const std::vector<std::vector<uint64_t>>& groups, Batch& batch) {
  for (const ConsumedTrajectory& gone : gone_) Consume(gone.publish_seq, gone.fate, batch);
  gone_.clear();
  lost_.clear();
  unreadable_ = 0;
  replaced_.clear();
  batch.replaced_groups = std::exchange(replaced_groups_, 0);
  batch.discards = std::exchange(discards_, {});
  batch.dropped = std::exchange(dropped_, {});
  batch.groups = std::exchange(gone_groups_, {});
  std::vector<uint64_t> numbers;
  for (const auto& group : groups) numbers.insert(numbers.end(), group.begin(), group.end());
  std::sort(numbers.begin(), numbers.end());
  for (const uint64_t seq : numbers) {
    const auto found = pending_.find(seq);
    Consume(seq, Fate::kTrained, batch);
    batch.groups.insert(found->second.trajectory.id.group);
    batch.trajectories.push_back(std::move(found->second.trajectory));
    pending_.erase(found);
  }
}

std::optional<Batch> Batches::Cut(const TrainedLine& line, uint64_t steps_left) {
  const Groups groups = Sieve(line);
  const auto wanted = static_cast<size_t>(algorithm_.batch_episodes);
  std::vector<std::vector<uint64_t>> oldest;
  size_t taken = 0;
  GroupId last;
  for (const auto& [id, numbers] : groups) {
    if (taken >= wanted) break;
    if (numbers.size() < 2 || !order_.IsTrainable(id)) continue;
    oldest.push_back(numbers);
    taken += numbers.size();
    last = id;
  }
  if (taken < wanted && (gone_.empty() || !AdmissionMayWait(groups, steps_left)))
    return std::nullopt;
  if (!order_.MayOvertake(last, line.current().step, wanted,
                          [&](GroupId group) { return FinishedOf(groups, group); }))
    return std::nullopt;
  Batch batch;
  Take(oldest, batch);
  return batch;
}

std::optional<Batch> Batches::CutRest(const TrainedLine& line) {
  if (pending() == 0) return std::nullopt;
  Batch batch;
  std::vector<std::vector<uint64_t>> rest;
  for (auto& [id, numbers] : Sieve(line)) {
    if (numbers.size() >= 2) {
      rest.push_back(numbers);
      continue;
    }
    GiveUp(numbers.front(), Fate::kDropped);
  }
  Take(rest, batch);
  return batch;
}

std::optional<Batch> Batches::DropRest() {
  if (pending() == 0) return std::nullopt;
  while (!pending_.empty()) GiveUp(pending_.begin()->first, Fate::kDropped);
  Batch batch;
  Take({}, batch);
  return batch;
}

std::optional<Batch> Batches::CutAgain(const std::vector<ConsumedTrajectory>& consumed) {
  if (!std::ranges::all_of(consumed, [&](const auto& one) { return IsKnown(one.publish_seq); }))
    return std::nullopt;
  Batch batch;
  for (const auto& [seq, fate] : consumed) {
    auto found = pending_.extract(seq);
    if (found) batch.groups.insert(found.mapped().trajectory.id.group);
    if (found && fate == Fate::kTrained)
      batch.trajectories.push_back(std::move(found.mapped().trajectory));
    if (found && fate == Fate::kDropped)
      batch.dropped.push_back(AsDropped(found.mapped().trajectory));
    if (!found) {
      const uint64_t unreadable = seq;
      unreadable_ -= std::erase_if(
          gone_, [&](const ConsumedTrajectory& gone) { return gone.publish_seq == unreadable; });
    }
    Consume(seq, found ? fate : Fate::kDropped, batch);
  }
  // Only unreadable payloads can be in `gone_` before the first cut.
  discards_.clear();
  if (unreadable_ > 0) AddDiscards({.dropped = static_cast<int64_t>(unreadable_)}, discards_);
  return batch;
}

bool Batches::HasAllBelow(uint64_t end) const {
  uint64_t known = pending_.size() + gone_.size();
  for (auto it = pending_.lower_bound(end); it != pending_.end(); ++it) --known;
  for (const ConsumedTrajectory& gone : gone_)
    if (gone.publish_seq >= end) --known;
  const TrainingWatermark consumed = watermark_.Save();
  known += std::min(consumed.below, end);
  for (const uint64_t seq : consumed.exceptions)
    if (seq < end) ++known;
  return known >= end;
}

}  // namespace warpsmith
