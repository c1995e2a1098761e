#include "evaluator/shell/measuring_clock.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

using namespace std::chrono_literals;

// What somebody who locks clocks says, and what he was asked.
struct Said {
  Result<GpuState> begin =
      GpuState{.locked_mhz = 1980, .sm_clock_mhz = 1980, .hold = ClockHold::kHeld};
  Result<GpuState> end = begin;
  int begun = 0, given_back = 0;
};
class SaidLock : public ClockLock {
 public:
  explicit SaidLock(Said& said) : said_(said) {}
  Result<GpuState> Begin() override {
    ++said_.begun;
    return said_.begin;
  }
  Result<GpuState> End() override { return said_.end; }
  void GiveBack() override { ++said_.given_back; }

 private:
  Said& said_;
};

class Measuring : public testing::Test {
 protected:
  Said said;
  MeasuringClock clock{std::make_unique<SaidLock>(said)};
  TimePoint now{};
  const Outcome good = Correct{.speedup = 2};
};

TEST_F(Measuring, WhereNobodyLocksClocksAreObserved) {
  MeasuringClock none;
  EXPECT_EQ(none.Begin(now), 0u);
  EXPECT_TRUE(none.End(good, now));
  EXPECT_FALSE(none.TakeState());
}

TEST_F(Measuring, WhoDoesNotAnswerIsLeftAloneForAWhile) {
  said.begin = Fail(ErrorCode::kUnavailable, "no clockd answers");
  EXPECT_EQ(clock.Begin(now), 0u);
  EXPECT_TRUE(clock.End(good, now)) << "it was observed";
  EXPECT_FALSE(clock.TakeState());
  said.begin = said.end;
  EXPECT_EQ(clock.Begin(now + 1min), 0u);
  EXPECT_EQ(said.begun, 1);
  EXPECT_EQ(clock.Begin(now + 1h), 1980u);
}

TEST_F(Measuring, ALockThatIsSetAndNotHeldIsGivenBackAndTheRecordSaysSo) {
  said.begin = said.end =
      GpuState{.locked_mhz = 1980, .sm_clock_mhz = 1410, .hold = ClockHold::kUnverified};
  EXPECT_EQ(clock.Begin(now), 0u);
  EXPECT_EQ(said.given_back, 1) << "before anything is measured";
  EXPECT_TRUE(clock.End(good, now));
  const auto state = clock.TakeState();
  ASSERT_TRUE(state);
  EXPECT_EQ(state->hold, ClockHold::kUnverified);
  EXPECT_EQ(state->sm_clock_mhz, 1410u);
  EXPECT_FALSE(clock.TakeState());
}

TEST_F(Measuring, WhatWasSeenUnderLoadCountsMoreThanWhatNvmlSays) {
  EXPECT_EQ(clock.Begin(now), 1980u);
  EXPECT_FALSE(clock.End(Infrastructure{InfrastructureKind::kClocksUnverified, "at 1410"}, now));
  EXPECT_EQ(clock.TakeState()->hold, ClockHold::kUnverified);
  EXPECT_EQ(said.given_back, 1);
  EXPECT_EQ(clock.Begin(now), 0u) << "the second time it is observed";
  EXPECT_TRUE(clock.End(good, now));
}

TEST_F(Measuring, AnOutcomeIsWorthNothingWhenTheLockWasLostOnTheWay) {
  EXPECT_EQ(clock.Begin(now), 1980u);
  said.end = Fail(ErrorCode::kUnavailable, "clockd was killed");
  EXPECT_FALSE(clock.End(good, now));
  EXPECT_FALSE(clock.TakeState());
}

}  // namespace
}  // namespace warpsmith
