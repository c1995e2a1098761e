#include "worker/core/steps_log.h"

#include <gtest/gtest.h>

#include "common/model/episodes/trajectory.h"

namespace warpsmith {
namespace {

using namespace std::chrono_literals;

Step AStep(size_t bytes = 1) { return Generation{.text = std::string(bytes, 'x')}; }

class Log : public ::testing::Test {
 protected:
  // Everything that is due now, as (first, number of steps, ended).
  std::vector<std::tuple<uint32_t, size_t, bool>> Due() {
    std::vector<std::tuple<uint32_t, size_t, bool>> due;
    while (auto message = log_.Due(now_)) {
      due.emplace_back(message->first, message->steps.size(), message->ended);
    }
    return due;
  }
  using Messages = std::vector<std::tuple<uint32_t, size_t, bool>>;

  TimePoint now_{100s};
  StepsLog log_{2s, 0};
};

TEST_F(Log, AStepIsSentOnceAndGoneWhenAcknowledged) {
  log_.Add(AStep());
  EXPECT_EQ(Due(), (Messages{{0, 1, false}}));
  log_.Add(AStep());
  EXPECT_EQ(Due(), (Messages{{1, 1, false}}));
  log_.Acknowledge(now_, {.next = 1});
  EXPECT_EQ(log_.first(), 1);
  EXPECT_EQ(log_.end(), 2);
  log_.Acknowledge(now_, {.next = 2});
  EXPECT_EQ(log_.NextDue(), std::nullopt);
}

TEST_F(Log, SilenceRepeatsAllThatIsOpenLessAndLessOften) {
  log_.Add(AStep());
  log_.Add(AStep());
  EXPECT_EQ(Due(), (Messages{{0, 2, false}}));
  std::vector<Duration> waits;
  for (int i = 0; i < 6; ++i) {
    const TimePoint next = *log_.NextDue();
    waits.push_back(next - now_);
    now_ = next;
    EXPECT_EQ(Due(), (Messages{{0, 2, false}}));
  }
  EXPECT_EQ(waits, (std::vector<Duration>{2s, 4s, 8s, 16s, 16s, 16s}));
  log_.Acknowledge(now_, {.next = 1});
  EXPECT_EQ(*log_.NextDue() - now_, 2s) << "who is heard is not waited for as long";
  now_ += 2s;
  EXPECT_EQ(Due(), (Messages{{1, 1, false}}));
}

TEST_F(Log, ALostMessageIsRepeatedThoughStepsGoOnComing) {
  log_.Add(AStep());
  Due();  // lost
  bool again = false;
  for (int i = 0; i < 5; ++i) {
    now_ += 1s;
    log_.Add(AStep());
    for (const auto& [first, count, ended] : Due()) again |= first == 0;
    log_.Acknowledge(now_, {.next = 0});  // the coordinator has no use for what comes after it
  }
  EXPECT_TRUE(again);
}

TEST_F(Log, WhatIsRepeatedGoesOutOneMessageAtATime) {
  for (int i = 0; i < 3; ++i) log_.Add(AStep(kMaxStepBytes));
  EXPECT_EQ(Due().size(), 3u);
  now_ += 2s;
  EXPECT_EQ(Due(), (Messages{{0, 1, false}}));
  log_.Acknowledge(now_, {.next = 1});
  EXPECT_EQ(Due(), (Messages{{1, 1, false}, {2, 1, false}}));
}

TEST_F(Log, TheEndIsRepeatedUntilItIsKnownWhateverTheStepsAre) {
  log_.Add(AStep());
  Due();
  log_.Acknowledge(now_, {.next = 1});
  log_.End(7);
  EXPECT_EQ(Due(), (Messages{{1, 0, true}}));
  EXPECT_FALSE(log_.settled());
  now_ += 2s;
  EXPECT_EQ(Due(), (Messages{{1, 0, true}}));
  log_.Acknowledge(now_, {.next = 1, .ended = true});
  EXPECT_TRUE(log_.settled());
  EXPECT_EQ(log_.NextDue(), std::nullopt);
}

TEST_F(Log, AMessageHoldsAsMuchAsTheLargestStep) {
  for (int i = 0; i < 3; ++i) log_.Add(AStep(kMaxStepBytes / 2 - 1000));
  log_.Add(AStep(kMaxStepBytes));
  log_.End(7);
  EXPECT_EQ(Due(), (Messages{{0, 2, false}, {2, 1, false}, {3, 1, true}}));
}

TEST_F(Log, ANewCoordinatorIsToldAgainWhatTheOldOneDidNotAcknowledge) {
  StepsLog adopted(2s, 5);
  adopted.Add(AStep());
  EXPECT_EQ(adopted.Due(now_)->first, 5);
  EXPECT_EQ(adopted.Due(now_), std::nullopt);
  adopted.SendAllAgain();
  EXPECT_EQ(adopted.Due(now_)->first, 5);
}

}  // namespace
}  // namespace warpsmith
