#include "learner/core/task_place.h"

#include <gmock/gmock.h>

#include <algorithm>

#include "common/base/random.h"

namespace warpsmith {
namespace {

TEST(TaskPlace, ASuccessorStartsAtTheFirstOpenGroupAndSkipsTheConsumedOnes) {
  TaskPlace place;
  place.Consume({GroupId(0), GroupId(2), GroupId(4)}, 1, 4);
  EXPECT_EQ(place.Successor(), (TaskPlace{.first = 1, .inherited = {2, 4}, .next = 1}));
  place.Consume({GroupId(1), GroupId(3)}, 2, 4);
  EXPECT_EQ(place.Successor(), (TaskPlace{.first = 5, .next = 5}));
}

TEST(TaskPlace, ForgetsAGroupThatCanNoLongerBeOpen) {
  TaskPlace place;
  place.Consume({GroupId(1)}, 1, 1);
  place.Consume({GroupId(2)}, 2, 1);
  EXPECT_EQ(place.Successor().first, 0U);
  place.Consume({GroupId(3)}, 3, 1);
  EXPECT_EQ(place.Successor().first, 4U);
}

TEST(TaskPlace, AChainOfRunsConsumesEveryGroupOnce) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    Random random(seed);
    TaskPlace place;
    std::set<uint64_t> consumed;
    for (int run = 0; run < 5; ++run) {
      for (uint64_t group = 0; group < 100; ++group)
        ASSERT_EQ(group < place.first || std::ranges::binary_search(place.inherited, group),
                  consumed.contains(group))
            << seed;
      for (uint64_t step = 1; step <= 3; ++step) {
        std::set<GroupId> batch;
        for (uint64_t group = place.first; batch.size() < 2; ++group)
          if (random.Chance(0.5) && consumed.insert(group).second) batch.emplace(group);
        place.Consume(batch, step, 3);
      }
      place = place.Successor();
    }
  }
}

}  // namespace
}  // namespace warpsmith
