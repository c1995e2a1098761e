#include "coordinator/core/stall_clock.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

TEST(StallClock, TheLimitFollowsTheRunsOwnSilences) {
  using std::chrono::minutes;
  const auto at = [](int minute) { return TimePoint() + minutes(minute); };
  StallClock clock;
  clock.Observe(at(0), true);
  EXPECT_EQ(clock.Stalled(at(29)), std::nullopt);
  clock.Progress(at(2));
  clock.Observe(at(3), true);
  EXPECT_EQ(clock.Stalled(at(7)), std::nullopt);
  EXPECT_EQ(clock.Stalled(at(8)), minutes(6));
  clock.Progress(at(20));
  EXPECT_EQ(clock.Stalled(at(26)), minutes(6)) << "a stall does not raise the limit";
  clock.Observe(at(26), false);
  clock.Observe(at(90), true);
  EXPECT_EQ(clock.Stalled(at(91)), std::nullopt);
}

}  // namespace
}  // namespace warpsmith
