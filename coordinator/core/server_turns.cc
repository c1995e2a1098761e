#include "coordinator/core/server_turns.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace warpsmith {

std::optional<RunId> ServerTurns::Choose(TimePoint now, const std::map<RunId, Party>& parties) {
  using FractionalSeconds = std::chrono::duration<double>;
  const double passed = FractionalSeconds(now - std::exchange(charged_, now)).count();
  std::erase_if(earned_s_, [&](const auto& one) { return !parties.contains(one.first); });
  if (parties.empty()) return holder_ = std::nullopt;
  if (!holder_ || !parties.contains(*holder_)) {
    holder_ = std::ranges::min_element(parties, {}, [&](const auto& one) {
                return std::tuple(!one.second.has_episodes, one.second.rank, -earned_s_[one.first]);
              })->first;
    busy_ = now;
  } else {
    for (const auto& [id, party] : parties)
      earned_s_[id] += passed * (party.share - (id == holder_ ? 1 : 0));
  }
  if (parties.size() == 1) earned_s_.clear();
  if (std::ranges::any_of(parties, [](const auto& one) { return one.second.has_episodes; }))
    busy_ = now;
  const double own = earned_s_[*holder_];
  std::optional<RunId> next;
  for (const auto& [id, party] : parties) {
    const bool is_due = earned_s_[id] > own + FractionalSeconds(kTurn).count() ||
                        (party.rank < parties.at(*holder_).rank && own <= 0) ||
                        now - busy_ >= kLongestIdleTurn;
    if (id != holder_ && is_due && (!next || earned_s_[id] > earned_s_[*next])) next = id;
  }
  if (!next) return holder_;
  // An idle party would otherwise take the turn back at once, by its rank or its earnings.
  if (now - busy_ >= kLongestIdleTurn) {
    earned_s_[*next] = FractionalSeconds(kTurn).count() / 2;
    earned_s_[*holder_] = -earned_s_[*next];
  }
  busy_ = now;
  return holder_ = next;
}

}  // namespace warpsmith
