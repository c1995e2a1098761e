#include "devices/host/progress_watch.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

TimePoint AtMillisecond(int ms) { return TimePoint() + std::chrono::milliseconds(ms); }

// Returns a watch with a limit of one second that has seen progress at these times.
ProgressWatch WatchAfter(std::initializer_list<int> times) {
  ProgressWatch watch(AtMillisecond(0), std::chrono::seconds(1));
  for (const int ms : times) watch.Advance(AtMillisecond(ms));
  return watch;
}

TEST(ProgressWatch, ASteadyRunIsTooSlowShortlyBeforeItsLimit) {
  const ProgressWatch watch = WatchAfter({150, 300, 550, 700, 800});
  EXPECT_FALSE(watch.IsTooSlow(AtMillisecond(850)));
  EXPECT_TRUE(watch.IsTooSlow(AtMillisecond(900)));
}

TEST(ProgressWatch, ARunThatHangsOrHasHungIsLeftToTheTimeout) {
  EXPECT_FALSE(WatchAfter({100, 200}).IsTooSlow(AtMillisecond(950)));
  EXPECT_FALSE(WatchAfter({300, 600, 900}).IsTooSlow(AtMillisecond(950)));
  EXPECT_FALSE(WatchAfter({600, 800, 900}).IsTooSlow(AtMillisecond(950)));
}

// Returns whether a run with a limit of one second was finishing at its deadline.
bool WasFinishingAfter(int command_begin, std::initializer_list<int> finishes) {
  ProgressWatch watch(AtMillisecond(0), std::chrono::seconds(1));
  watch.BeginCommand(AtMillisecond(command_begin));
  for (const int ms : finishes) watch.Finish(AtMillisecond(ms));
  EXPECT_FALSE(watch.WasFinishing(AtMillisecond(899)));
  return watch.WasFinishing(AtMillisecond(900));
}

TEST(ProgressWatch, WorkIsFinishingUnlessItTakesMuchLongerThanEarlierWork) {
  EXPECT_TRUE(WasFinishingAfter(0, {400}));
  EXPECT_TRUE(WasFinishingAfter(0, {100, 200, 300, 400, 500, 600, 700, 800}));
  EXPECT_FALSE(WasFinishingAfter(0, {}));
  EXPECT_FALSE(WasFinishingAfter(0, {100, 200, 300}));
  EXPECT_FALSE(WasFinishingAfter(800, {850})) << "the time before the command is unexplained";
}

}  // namespace
}  // namespace warpsmith
