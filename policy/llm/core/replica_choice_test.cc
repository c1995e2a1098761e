#include "policy/llm/core/replica_choice.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <set>
#include <string>

#include "common/base/random.h"

namespace warpsmith {
namespace {

TEST(RankReplicas, KeepsATaskOnOneReplicaAndSpreadsTasks) {
  const std::vector<size_t> even(4, 10);
  std::set<size_t> chosen;
  for (int i = 0; i < 64; ++i) {
    const std::string task = "suite/task" + std::to_string(i);
    const std::vector<size_t> order = RankReplicas(task, even);
    EXPECT_THAT(order, testing::UnorderedElementsAre(0, 1, 2, 3));
    EXPECT_EQ(order, RankReplicas(task, std::vector<size_t>{11, 9, 12, 8}));
    chosen.insert(order.front());
  }
  EXPECT_EQ(chosen.size(), 4U);
}

TEST(RankReplicas, BoundsEveryReplicasLoad) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    Random random(seed);
    std::vector<size_t> open(1 + random.Below(8));
    const uint64_t tasks = 1 + random.Below(5);
    for (size_t total = 1; total <= 100; ++total) {
      ++open[RankReplicas(std::to_string(random.Below(tasks)), open).front()];
      ASSERT_LE(std::ranges::max(open), 5 * total / (4 * open.size()) + 1) << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace warpsmith
