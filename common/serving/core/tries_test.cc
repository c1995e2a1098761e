#include "common/serving/core/tries.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "common/serving/core/refusal.h"

namespace warpsmith {
namespace {

using namespace std::chrono_literals;
using Kind = TryEnd::Kind;

constexpr TryRules kRules{.broken = 3, .backoff = 1s, .longest_backoff = 8s, .patience = 60s};

class TriesTest : public ::testing::Test {
 protected:
  // Ends a try, and waits as long as it is told.
  AfterTry End(const TryEnd& end, bool replied_before = false) {
    const AfterTry after =
        tries_.After(now_, end, replied_before ? std::optional(now_) : std::nullopt);
    now_ += tries_.wait();
    return after;
  }
  TimePoint now_{};
  Tries tries_{kRules, now_};
};

TEST_F(TriesTest, AServerThatIsAwayIsWaitedForUntilPatienceEnds) {
  int tries = 0;
  while (End({Kind::kAway, 503, {}}) == AfterTry::kAgain) ++tries;
  EXPECT_EQ(tries, 9) << "after 1, 2, 4 and then 8 seconds each";
}

TEST_F(TriesTest, WhoHadNoLuckWithAServerThatRepliesToOthersLosesATurn) {
  AfterTry after = AfterTry::kAgain;
  while (after == AfterTry::kAgain) after = End({Kind::kAway, 503, {}}, true);
  EXPECT_EQ(after, AfterTry::kLost);
}

TEST_F(TriesTest, ARateLimitIsWaitedOutWhileTheServerGeneratesForOthers) {
  while (now_ < TimePoint{} + 10 * kRules.patience)
    ASSERT_EQ(End({Kind::kAway, 429, {}}, true), AfterTry::kAgain);
  int tries = 0;
  while (End({Kind::kAway, 429, {}}) == AfterTry::kAgain) ++tries;
  EXPECT_EQ(tries, 6) << "The patience starts with the server's last output.";
}

TEST_F(TriesTest, AnErrorAfterALongRequestIsRetriedTwice) {
  for (const auto& [end, last] : {std::pair{TryEnd{Kind::kAway, 502, {}}, AfterTry::kRefused},
                                  std::pair{TryEnd{Kind::kBroken, 200, {}}, AfterTry::kLost}}) {
    tries_ = Tries(kRules, now_);
    for (const AfterTry expected : {AfterTry::kAgain, AfterTry::kAgain, last}) {
      now_ += 2 * kRules.patience;
      EXPECT_EQ(End(end), expected);
    }
  }
}

TEST_F(TriesTest, APausedServerIsRetriedSoonAndCausesNoBackoff) {
  EXPECT_EQ(End({Kind::kPaused, 503, {}}), AfterTry::kAgain);
  while (now_ < TimePoint{} + 30s) {
    const Duration paused = now_ - TimePoint{};
    ASSERT_EQ(End({Kind::kPaused, 503, {}}), AfterTry::kAgain);
    ASSERT_LE(tries_.wait(), std::clamp<Duration>(paused / 8, 2ms, 1s));
  }
  EXPECT_EQ(End({Kind::kAway, 503, {}}), AfterTry::kAgain);
  EXPECT_EQ(tries_.wait(), kRules.backoff);
}

TEST_F(TriesTest, AServerThatStaysPausedIsGivenUpAndCostsNoTurn) {
  AfterTry after = AfterTry::kAgain;
  while (after == AfterTry::kAgain) after = End({Kind::kPaused, 503, {}}, true);
  EXPECT_EQ(after, AfterTry::kRefused);
  EXPECT_GT(now_, TimePoint{} + kRules.patience);
}

TEST_F(TriesTest, ItWaitsAsTheServerAsks) {
  EXPECT_EQ(End({Kind::kAway, 429, 30s}), AfterTry::kAgain);
  EXPECT_EQ(now_, TimePoint{} + 30s);
  EXPECT_EQ(End({Kind::kAway, 429, 31s}), AfterTry::kRefused) << "longer than patience lasts";
}

TEST_F(TriesTest, BrokenRepliesLoseTheTurnAndNoMore) {
  EXPECT_EQ(End({Kind::kBroken, 200, {}}), AfterTry::kAgain);
  EXPECT_EQ(End({Kind::kBroken, 500, {}}), AfterTry::kAgain);
  EXPECT_EQ(End({Kind::kBroken, 0, {}}), AfterTry::kLost);
}

TEST_F(TriesTest, ARejectedRequestLosesOnlyItsTurnUnlessItsKeyIsWrong) {
  EXPECT_EQ(End({Kind::kRefused, 401, {}}, true), AfterTry::kRefused);
  EXPECT_EQ(End({Kind::kRefused, 400, {}}, false), AfterTry::kLost);
  EXPECT_EQ(End({Kind::kRefused, 400, {}}, true), AfterTry::kLost);
}

// The body is that of vLLM 0.36 (tests/servers/test_in_flight.py).
TEST(IsPausedRefusal, TellsAPauseFromAnOverload) {
  EXPECT_TRUE(IsPausedRefusal(
      503, R"({"error":{"message":"Generation is paused. Please retry after it resumes."}})"));
  EXPECT_FALSE(IsPausedRefusal(503, R"({"error":{"message":"Overloaded"}})"));
  EXPECT_FALSE(IsPausedRefusal(403, R"({"error":{"message":"Your account is paused"}})"));
}

TEST(KindOfStatus, WhatHelps) {
  EXPECT_EQ(KindOfStatus(200), Kind::kReplied);
  EXPECT_EQ(KindOfStatus(302), Kind::kBroken);
  EXPECT_EQ(KindOfStatus(404), Kind::kRefused);
  EXPECT_EQ(KindOfStatus(429), Kind::kAway);
  EXPECT_EQ(KindOfStatus(500), Kind::kBroken);
  EXPECT_EQ(KindOfStatus(503), Kind::kAway);
}

TEST_F(TriesTest, AnExhaustedQuotaIsNotWaitedFor) {
  EXPECT_EQ(End({KindOfStatus(402), 402, {}}, true), AfterTry::kRefused);
  EXPECT_EQ(End({.kind = KindOfStatus(429), .status = 429, .out_of_quota = true}, true),
            AfterTry::kRefused);
}

}  // namespace
}  // namespace warpsmith
