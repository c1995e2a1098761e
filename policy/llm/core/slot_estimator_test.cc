#include "policy/llm/core/slot_estimator.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

// Returns the estimate after some readings, between which `turnover` passes.
int SlotsAfter(SlotEstimator& estimator, LoadReading reading, int times, double turnover = 0.1) {
  for (int i = 0; i < times; ++i) {
    estimator.Advance(turnover);
    estimator.Observe(reading);
  }
  return estimator.slots();
}

TEST(SlotEstimator, FallsToTheRunningCountOfALastingQueue) {
  SlotEstimator estimator;
  EXPECT_EQ(SlotsAfter(estimator, {20, 47}, 2), kInitialSlots);
  EXPECT_TRUE(estimator.is_moving());
  EXPECT_EQ(SlotsAfter(estimator, {18, 49}, 1), 20);
  EXPECT_FALSE(estimator.is_moving());
}

TEST(SlotEstimator, IgnoresAnIdleOrPausedServer) {
  SlotEstimator estimator;
  EXPECT_EQ(SlotsAfter(estimator, {0, 0}, 20), kInitialSlots);
  EXPECT_EQ(SlotsAfter(estimator, {10, 1}, 20), kInitialSlots);
  EXPECT_EQ(SlotsAfter(estimator, {0, 60}, 20), kInitialSlots);
  EXPECT_EQ(SlotsAfter(estimator, {10, 50}, 20, 0), kInitialSlots);
}

TEST(SlotEstimator, IgnoresThePrefillOfABurst) {
  SlotEstimator estimator;
  for (int running = 4; running < kInitialSlots; running += 4)
    EXPECT_EQ(SlotsAfter(estimator, {running, 67 - running}, 2), kInitialSlots);
}

TEST(SlotEstimator, RisesOnlyAsFastAsRepliesEnd) {
  SlotEstimator estimator;
  EXPECT_EQ(SlotsAfter(estimator, {64, 0}, 5), 64);
  EXPECT_EQ(SlotsAfter(estimator, {67, 0}, 1), 80);
  EXPECT_EQ(SlotsAfter(estimator, {83, 0}, 20, 0), 80);
  EXPECT_EQ(SlotsAfter(estimator, {82, 1}, 1), 82) << "a queue bounds the rise";
}

TEST(SlotEstimator, AdoptsWhatOtherWorkersHaveFound) {
  SlotEstimator estimator;
  EXPECT_EQ(SlotsAfter(estimator, {256, 10}, 1, 0), 256);
}

}  // namespace
}  // namespace warpsmith
