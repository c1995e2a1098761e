#include "evaluator/oracle/core_crowding.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

namespace warpsmith {
namespace {

TEST(CoreCrowding, LoadCrowdsASlotOfSeveralCoresButNotOneOfOne) {
  std::vector<std::jthread> load(size_t{3} * std::thread::hardware_concurrency());
  for (std::jthread& thread : load)
    thread = std::jthread([](const std::stop_token& stop) {
      while (!stop.stop_requested()) {
      }
    });
  EXPECT_TRUE(SlotIsCrowded({.kind = DeviceKind::kHost, .sm_count = 2}));
  EXPECT_FALSE(SlotIsCrowded({.kind = DeviceKind::kHost, .sm_count = 1}));
  EXPECT_FALSE(SlotIsCrowded({.kind = DeviceKind::kCuda, .sm_count = 2}));
}

}  // namespace
}  // namespace warpsmith
