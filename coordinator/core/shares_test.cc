#include "coordinator/core/shares.h"

#include <gtest/gtest.h>

#include <map>

#include "common/base/random.h"

namespace warpsmith {
namespace {

using Answer = Shares::Answer;

// Queues that never run dry, each with a number, and one worker that takes whatever comes.
class SharesTest : public testing::Test {
 protected:
  void Opens(uint64_t number, Claim claim, Needs needs = {}) {
    queues[number] = {std::move(claim), std::move(needs), 0, true};
    shares.Set(number, queues[number]);
  }
  // Whose job is next; 0: nobody's.
  uint64_t Next() {
    uint64_t taken = 0;
    shares.Serve(
        Credit::kCommon,
        [&](const Needs& needs) {
          ++weighed;
          return needs.policy != "absent";
        },
        [&](uint64_t number) {
          ++asked;
          if (refuses.contains(number)) return refuses[number];
          taken = number;
          return Answer::kTaken;
        });
    if (taken != 0) Holds(taken, queues[taken].leased + 1);
    return taken;
  }
  void Holds(uint64_t number, int64_t leased) {
    queues[number].leased = leased;
    shares.Set(number, queues[number]);
  }
  // How the next so many jobs are spread.
  std::map<uint64_t, int> Spread(int jobs) {
    std::map<uint64_t, int> spread;
    for (int i = 0; i < jobs; ++i) ++spread[Next()];
    return spread;
  }

  Shares shares;
  std::map<uint64_t, Shares::Queue> queues;
  std::map<uint64_t, Answer> refuses;
  int weighed = 0;  // needs
  int asked = 0;    // queues
};

TEST_F(SharesTest, EqualsTakeTurns) {
  Opens(1, {});
  Opens(2, {});
  EXPECT_EQ(Spread(10), (std::map<uint64_t, int>{{1, 5}, {2, 5}}));
  Holds(1, 0);
  EXPECT_EQ(Next(), 1u) << "who holds least";
}

TEST_F(SharesTest, ATenantIsForgottenWithItsLastQueueUnlessItHasAQuota) {
  Opens(1, {.tenant = "build-1"});
  Opens(2, {.tenant = "build-1"});
  Opens(3, {.tenant = "vision"});
  shares.SetQuota("vision", {.cap = 9});
  shares.Forget(1);
  EXPECT_EQ(shares.Tenants().size(), 2u);
  shares.Forget(2);
  shares.Forget(3);
  ASSERT_EQ(shares.Tenants().size(), 1u);
  EXPECT_EQ(shares.QuotaOf("vision").cap, 9);
  EXPECT_EQ(Next(), 0u);
}

TEST_F(SharesTest, OfThoseWhoHoldNothingTheOneServedLongestAgoIsNext) {
  for (uint64_t number : {1, 2, 3}) Opens(number, {});
  for (const uint64_t expected : {1, 2, 3, 1, 2, 3}) {
    EXPECT_EQ(Next(), expected);
    Holds(expected, 0);  // done at once
  }
}

TEST_F(SharesTest, WeightsCountAmongTheRunsOfATenant) {
  Opens(1, {.weight = 3});
  Opens(2, {.weight = 1});
  EXPECT_EQ(Spread(40), (std::map<uint64_t, int>{{1, 30}, {2, 10}}));
}

TEST_F(SharesTest, ATenantWithManyRunsGetsNoMoreThanOneWithASingleRun) {
  for (uint64_t number = 1; number <= 9; ++number) Opens(number, {.tenant = "many"});
  Opens(10, {.tenant = "one"});
  EXPECT_EQ(Spread(20)[10], 10);
  shares.SetQuota("one", {.weight = 4});
  EXPECT_EQ(Spread(80)[10], 70) << "4 of 5 of all 100";
}

TEST_F(SharesTest, AHigherClassGoesFirstButForEvery16thJob) {
  Opens(1, {.priority = Priority::kLow});
  Opens(2, {.priority = Priority::kHigh, .tenant = "other"});
  Opens(3, {});
  const auto spread = Spread(160);
  EXPECT_EQ(spread.at(2), 150);
  EXPECT_EQ(spread.at(1), 5);
  EXPECT_EQ(spread.at(3), 5);
  refuses[2] = Answer::kNotHere;
  EXPECT_EQ(Next(), 3u);
}

TEST_F(SharesTest, ATenantBelowItsMinimumIsServedFirstAndOneAtItsCapNever) {
  shares.SetQuota("small", {.minimum = 2});
  shares.SetQuota("large", {.weight = 100, .cap = 5});
  Opens(1, {.priority = Priority::kLow, .tenant = "small"});
  Opens(2, {.priority = Priority::kHigh, .tenant = "large"});
  EXPECT_EQ(Next(), 1u);
  EXPECT_EQ(Next(), 1u);
  EXPECT_EQ(Spread(5), (std::map<uint64_t, int>{{2, 5}}));
  EXPECT_TRUE(shares.AtCap("large"));
  EXPECT_EQ(Spread(30), (std::map<uint64_t, int>{{1, 30}}));
  Holds(2, 4);
  EXPECT_EQ(Next(), 2u);
}

TEST_F(SharesTest, WhatNoWorkerCanTakeIsOneLookHoweverMuchOfItWaits) {
  for (uint64_t number = 1; number <= 3000; ++number) Opens(number, {}, {.policy = "absent"});
  EXPECT_EQ(Next(), 0u);
  EXPECT_EQ(asked, 0);
  Opens(3001, {});
  EXPECT_EQ(Next(), 3001u);
  EXPECT_EQ(asked, 1);
}

TEST_F(SharesTest, AJobCostsTheSameHoweverManyTenantsWait) {
  for (uint64_t number = 1; number <= 2000; ++number)
    Opens(number, {.tenant = std::to_string(number)}, {.policy = number <= 1000 ? "absent" : ""});
  EXPECT_EQ(Next(), 1001u);
  EXPECT_EQ(Next(), 1002u);
  EXPECT_LE(weighed, 6);
}

TEST_F(SharesTest, AQueueThatHasNothingIsAskedAgainOnlyWhenSomethingHasChanged) {
  Opens(1, {});
  Opens(2, {});
  refuses = {{1, Answer::kNothing}, {2, Answer::kNotHere}};
  EXPECT_EQ(Next(), 0u);
  EXPECT_EQ(asked, 2);
  EXPECT_EQ(Next(), 0u);
  EXPECT_EQ(asked, 3) << "another worker may take what this one may not";
  refuses.clear();
  queues[2].open = false;
  shares.Set(2, queues[2]);
  EXPECT_EQ(Next(), 0u);
  shares.Set(1, queues[1]);
  EXPECT_EQ(Next(), 1u);
}

TEST_F(SharesTest, ARunThatChangesItsClassTakesItsLeasesAlong) {
  Opens(1, {.tenant = "a"});
  Opens(2, {.tenant = "a"});
  Spread(6);
  queues[1].claim.priority = Priority::kHigh;
  shares.Set(1, queues[1]);
  EXPECT_EQ(shares.LeasedOf("a"), 6);
  EXPECT_EQ(Next(), 1u);
  queues[1].claim.tenant = "b";
  shares.Set(1, queues[1]);
  EXPECT_EQ(shares.LeasedOf("a"), 3);
  EXPECT_EQ(shares.LeasedOf("b"), 4);
}

// Whatever classes, weights, minimums and caps there are: who can be served is served.
TEST_F(SharesTest, NobodyStarves) {
  Random random(7);
  for (int story = 0; story < 50; ++story) {
    shares = {};
    queues.clear();
    const char* const tenants[] = {"a", "b", "c"};
    for (const char* tenant : tenants)
      shares.SetQuota(tenant, {.weight = 1 + static_cast<uint32_t>(random.Below(100)),
                               .minimum = static_cast<int64_t>(random.Below(4)),
                               .cap = 4 + static_cast<int64_t>(random.Below(20))});
    const uint64_t count = 2 + random.Below(8);
    for (uint64_t number = 1; number <= count; ++number)
      Opens(number, {static_cast<Priority>(random.Below(3)), tenants[random.Below(3)],
                     1 + static_cast<uint32_t>(random.Below(100))});
    std::map<uint64_t, int> served;
    std::vector<uint64_t> held;  // a cluster with room for four, whose jobs end in any order
    for (int i = 0; i < 4000; ++i) {
      if (held.size() == 4) {
        const size_t ended = random.Below(held.size());
        Holds(held[ended], queues[held[ended]].leased - 1);
        held.erase(held.begin() + static_cast<std::ptrdiff_t>(ended));
      }
      const uint64_t next = Next();
      ASSERT_NE(next, 0u);
      held.push_back(next);
      ++served[next];
    }
    EXPECT_EQ(served.size(), count) << "story " << story;
  }
}

TEST_F(SharesTest, APriorityLimitAppliesToQueuedWorkUntilItIsLifted) {
  Opens(1, {.priority = Priority::kHigh, .tenant = "vision"});
  Opens(2, {.tenant = "speech"});
  shares.SetQuota("vision", {.max_priority = Priority::kNormal});
  EXPECT_FALSE(shares.HasWork(Credit::kUrgent));
  EXPECT_EQ(Spread(10)[2], 5);
  shares.SetQuota("vision", {});
  EXPECT_TRUE(shares.HasWork(Credit::kUrgent));
  EXPECT_EQ(Spread(4)[1], 4);
}

}  // namespace
}  // namespace warpsmith
