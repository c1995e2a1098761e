#include "evaluator/oracle/core_crowding.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

#include "evaluator/oracle/reference.h"

namespace warpsmith {
namespace {

TEST(CoreCrowding, LoadCrowdsASlotOfSeveralCoresButNotOneOfOne) {
  std::vector<std::jthread> load(size_t{3} * std::thread::hardware_concurrency());
  for (std::jthread& thread : load)
    thread = std::jthread([](const std::stop_token& stop) {
      while (!stop.stop_requested()) {
      }
    });
  ConfigureTorch(2);
  EXPECT_TRUE(SlotIsCrowded());
  ConfigureTorch(1);
  EXPECT_FALSE(SlotIsCrowded());
}

}  // namespace
}  // namespace warpsmith
