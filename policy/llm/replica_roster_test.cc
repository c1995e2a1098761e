#include "policy/llm/replica_roster.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

TEST(ReplicaRoster, AReplicaKeepsItsNumberWhileTheListChanges) {
  const Replica a{.server = {.url = "a"}}, b{.server = {.url = "b"}};
  const Replica found{.server = {.url = "a", .address = "10.0.0.7"}};
  ReplicaRoster roster(std::vector{a, b, b});
  EXPECT_THAT(roster.listed(), testing::ElementsAre(0, 1, 2));
  roster.Update(std::vector{b, found});
  EXPECT_THAT(roster.listed(), testing::ElementsAre(1, 3));
  EXPECT_EQ(roster.name(1), "0");
  EXPECT_EQ(roster.name(3), "10.0.0.7");
  EXPECT_EQ(roster.at(0), a);
  roster.Update(std::vector{found, a, b});
  EXPECT_THAT(roster.InOrderOf(std::vector<size_t>{2, 1, 0}), testing::ElementsAre(1, 0, 3));
}

}  // namespace
}  // namespace warpsmith
