#include "learner/core/group_order.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

bool Always(uint64_t /*end_seq*/) { return true; }
FinishedEpisodes NoneFinished(GroupId /*group*/) { return {}; }

GroupOrder OrderWith(std::vector<OpenGroup> open) {
  GroupOrder order;
  order.Receive({.open = std::move(open), .next_group = GroupId(10), .staleness = 3, .number = 1});
  order.Advance(Always);
  return order;
}

TEST(GroupOrder, AGroupIsOvertakenUntilOnlyItsLastStepIsLeft) {
  const GroupOrder order = OrderWith({{GroupId(0), 4, 5}});
  EXPECT_TRUE(order.MayOvertake(GroupId(9), 7, 4, NoneFinished));
  EXPECT_FALSE(order.MayOvertake(GroupId(9), 8, 4, NoneFinished));
}

TEST(GroupOrder, OpenGroupsThatFillSeveralBatchesNeedSeveralSteps) {
  const GroupOrder order = OrderWith({{GroupId(0), 1, 5}, {GroupId(2), 4, 5}});
  const auto three_finished = [](GroupId group) {
    return group == GroupId(0) ? FinishedEpisodes{3, 5} : FinishedEpisodes{};
  };
  EXPECT_TRUE(order.MayOvertake(GroupId(9), 7, 4, NoneFinished));
  EXPECT_FALSE(order.MayOvertake(GroupId(9), 7, 4, three_finished));
  EXPECT_TRUE(order.MayOvertake(GroupId(1), 7, 4, three_finished)) << "group 2 is not overtaken";
}

TEST(GroupOrder, AGroupWithoutAWorkerIsNotAwaitedButKeepsItsPlace) {
  const GroupOrder order = OrderWith({{GroupId(0), 4, 0, true}, {GroupId(2), 4, 5}});
  EXPECT_TRUE(order.IsTrainable(GroupId(0)));
  EXPECT_FALSE(order.HasEnded(GroupId(0)));
  EXPECT_TRUE(order.MayOvertake(GroupId(9), 6, 4, NoneFinished));
  EXPECT_FALSE(order.MayOvertake(GroupId(9), 7, 4, NoneFinished));
}

TEST(GroupOrder, AppliesReportsInOrderAndOnlyWithTheirTrajectories) {
  GroupOrder order;
  for (const uint64_t number : {2, 1, 3, 4})
    order.Receive({.next_group = GroupId(number), .end_seq = number, .number = number});
  order.Advance([](uint64_t end_seq) { return end_seq <= 1; });
  EXPECT_FALSE(order.HasEnded(GroupId(0)));
  order.Advance([](uint64_t end_seq) { return end_seq <= 3; });
  EXPECT_TRUE(order.HasEnded(GroupId(1)));
  EXPECT_FALSE(order.HasEnded(GroupId(3)));
  order.Advance(Always);
  EXPECT_TRUE(order.HasEnded(GroupId(3)));

  order.Receive({.next_group = GroupId(6), .epoch = 1, .number = 1});
  order.Receive({.next_group = GroupId(5), .number = 9});
  order.Advance(Always);
  EXPECT_TRUE(order.HasEnded(GroupId(5))) << "a restarted coordinator counts from 1 again";
}

}  // namespace
}  // namespace warpsmith
