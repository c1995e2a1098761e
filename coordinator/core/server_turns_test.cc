#include "coordinator/core/server_turns.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

class ServerTurnsTest : public testing::Test {
 protected:
  // Returns the share of the minutes in which the second run has the turn.
  double ShareOfSecond(int minutes, bool has_episodes = true) {
    int held = 0;
    for (int minute = 0; minute < minutes; ++minute) {
      const auto turn = turns_.Choose(now_ += std::chrono::minutes(1), parties_);
      for (auto& [id, party] : parties_) party.has_episodes = has_episodes && id == turn;
      held += turn == RunId(2) ? 1 : 0;
    }
    return 1.0 * held / minutes;
  }

  std::map<RunId, ServerTurns::Party> parties_;

 private:
  ServerTurns turns_;
  TimePoint now_{};
};

TEST_F(ServerTurnsTest, TheTimeFollowsTheShares) {
  parties_ = {{RunId(1), {.share = 8.0 / 9}}, {RunId(2), {.share = 1.0 / 9}}};
  EXPECT_EQ(ShareOfSecond(60), 0);
  EXPECT_NEAR(ShareOfSecond(10'000), 1.0 / 9, 0.01);
}

TEST_F(ServerTurnsTest, ABetterRankTakesOverAtOnceAndStarvesNobody) {
  parties_ = {{RunId(1), {.rank = 2, .share = 1}}};
  EXPECT_EQ(ShareOfSecond(10), 0);
  parties_[RunId(1)].share = 1.0 / 32;
  parties_[RunId(2)] = {.rank = 1, .share = 31.0 / 32};
  EXPECT_EQ(ShareOfSecond(600), 1);
  EXPECT_NEAR(ShareOfSecond(20'000), 31.0 / 32, 0.005);
}

TEST_F(ServerTurnsTest, AnIdleRunLosesItsTurnWhateverItsRank) {
  parties_ = {{RunId(1), {.rank = 1, .share = 31.0 / 32}},
              {RunId(2), {.rank = 2, .share = 1.0 / 32}}};
  EXPECT_EQ(ShareOfSecond(10, false), 0);
  EXPECT_EQ(ShareOfSecond(30), 1);
}

}  // namespace
}  // namespace warpsmith
