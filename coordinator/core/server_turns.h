// Decides whose turn it is at the servers of a model that some run needs alone. Pure.
//
// Full training replaces the servers' weights. Such a run is one party, and all runs that sample
// the base model or an adapter are another. Each party earns its share of the time
// (server_shares.h), and pays for the time of its turn. A change of turns drains the servers and
// reloads them, so it happens only if
//   - a party has earned an hour more than the present one;
//   - a party has a better rank, and the present one has used its earnings; or
//   - the present party has had no episode for ten minutes.
// A restarted coordinator forgets the earnings.
#pragma once

#include <cstddef>
#include <map>
#include <optional>

#include "common/base/clock.h"
#include "common/base/ids.h"

namespace warpsmith {

class ServerTurns {
 public:
  static constexpr Duration kTurn = std::chrono::hours(1);
  static constexpr Duration kLongestIdleTurn = std::chrono::minutes(10);

  struct Party {
    size_t rank = 0;  // A lower one is served first.
    double share = 0;
    bool has_episodes = false;  // Workers hold them.
  };

  // `parties` have work, and the key RunId{} stands for the runs that can share. Returns whose turn
  // it is, or nothing without a party.
  [[nodiscard]] std::optional<RunId> Choose(TimePoint now, const std::map<RunId, Party>& parties);

 private:
  std::optional<RunId> holder_;
  std::map<RunId, double> earned_s_;
  TimePoint charged_{}, busy_{};
};

}  // namespace warpsmith
