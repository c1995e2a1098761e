#include "coordinator/shell/inbox.h"

#include <gtest/gtest.h>

#include <thread>

namespace warpsmith {
namespace {

TEST(CoordinatorInbox, NoMoreThanOneRoundWaitsForTheLoopAndNoneIsLost) {
  constexpr uint64_t kRounds = 500;
  CoordinatorInbox inbox;
  const std::jthread port([&] {
    std::vector<Event> round;
    for (uint64_t i = 0; i < kRounds; ++i) {
      round.assign(2, Stored{i});
      inbox.PostRound(round);
    }
  });
  for (uint64_t i = 0; i < kRounds; ++i) {
    CoordinatorInbox::Mail mail;
    inbox.Take(mail, std::chrono::minutes(1));
    EXPECT_EQ(mail.events.size(), 2u);
    EXPECT_EQ(std::get<Stored>(mail.events.at(0)).batch, i);
  }
}

TEST(CoordinatorInbox, OnceItIsClosedNobodyWaits) {
  CoordinatorInbox inbox;
  std::jthread port([&] {
    for (int i = 0; i < 3; ++i) {
      std::vector<Event> round(1);
      inbox.PostRound(round);
    }
  });
  inbox.Close();
  port.join();
  for (const size_t expected : {3, 0}) {
    CoordinatorInbox::Mail mail;
    inbox.Take(mail, std::chrono::hours(1));
    EXPECT_EQ(mail.events.size(), expected);
  }
}

}  // namespace
}  // namespace warpsmith
