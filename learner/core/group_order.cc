#include "learner/core/group_order.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace warpsmith {

void GroupOrder::Receive(OpenGroups report) {
  const OpenGroups& known = newest_ ? *newest_ : applied_;
  if (std::tie(report.epoch, report.number) <= std::tie(known.epoch, known.number)) return;
  if (!older_) older_ = std::move(newest_);
  newest_ = std::move(report);
}

void GroupOrder::Close(uint64_t end_seq) {
  Receive({.next_group = GroupId(UINT64_MAX), .end_seq = end_seq, .epoch = UINT64_MAX});
}

void GroupOrder::Advance(const std::function<bool(uint64_t)>& has_all_below) {
  if (newest_ && has_all_below(newest_->end_seq)) older_ = std::exchange(newest_, std::nullopt);
  if (!older_ || !has_all_below(older_->end_seq)) return;
  applied_ = *std::move(older_);
  older_.reset();
}

const OpenGroup* GroupOrder::Find(GroupId group) const {
  const auto found = std::ranges::lower_bound(applied_.open, group, {}, &OpenGroup::group);
  return found != applied_.open.end() && found->group == group ? &*found : nullptr;
}

bool GroupOrder::HasEnded(GroupId group) const {
  return group < applied_.next_group && Find(group) == nullptr;
}

bool GroupOrder::IsTrainable(GroupId group) const {
  const OpenGroup* open = Find(group);
  return open != nullptr ? open->lacks_worker : group < applied_.next_group;
}

bool GroupOrder::AwaitsAnyGroup() const {
  return !std::ranges::all_of(applied_.open, &OpenGroup::lacks_worker);
}

bool GroupOrder::MayOvertake(GroupId last, uint64_t step, uint64_t batch_episodes,
                             const std::function<FinishedEpisodes(GroupId)>& finished) const {
  uint64_t ahead = 0;
  for (const OpenGroup& open : applied_.open) {
    if (open.group >= last) break;
    const FinishedEpisodes done = finished(open.group);
    const uint64_t deadline = std::min(open.oldest_step, done.oldest_step) + applied_.staleness;
    if (!open.lacks_worker && deadline < step + 1 + (ahead / batch_episodes)) return false;
    ahead += open.episodes + done.count;
  }
  return true;
}

}  // namespace warpsmith
