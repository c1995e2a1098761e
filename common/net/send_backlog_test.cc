#include "common/net/send_backlog.h"

#include <gtest/gtest.h>

#include <deque>

namespace warpsmith {
namespace {

constexpr size_t kMebibyte = 1 << 20;

class SendBacklogTest : public testing::Test {
 protected:
  // The bytes that it is given, and never takes, until it is refused.
  size_t Fill(const std::string& peer, size_t bytes) {
    size_t given = 0;
    for (; backlog.HasRoom(peer, bytes); given += bytes)
      if (const size_t weight = backlog.Weigh(bytes)) entries.emplace_back(backlog, peer, weight);
    return given;
  }

  SendBacklog backlog{{.of_one = 64 * kMebibyte, .of_all = 100 * kMebibyte}};
  std::deque<SendBacklog::Entry> entries;
};

TEST_F(SendBacklogTest, WhoTakesNothingIsRefusedAndNobodyElse) {
  EXPECT_EQ(Fill("deaf", kMebibyte), 64 * kMebibyte);
  EXPECT_FALSE(backlog.HasRoom("deaf", 1));
  EXPECT_TRUE(backlog.HasRoom("other", 64 * kMebibyte));
  entries.pop_front();
  EXPECT_TRUE(backlog.HasRoom("deaf", kMebibyte));
}

TEST_F(SendBacklogTest, SmallMessagesCountThoughFewAreFollowed) {
  const size_t given = Fill("deaf", 2000);
  EXPECT_GT(given, 40 * kMebibyte);
  EXPECT_LT(given, 80 * kMebibyte);
  EXPECT_LT(entries.size(), given / 2000 / 10);
}

TEST_F(SendBacklogTest, WhereAllHaveTooMuchWhoReadsStillGetsALittle) {
  EXPECT_EQ(Fill("deaf", kMebibyte) + Fill("deaf too", kMebibyte), 100 * kMebibyte);
  EXPECT_FALSE(backlog.HasRoom("other", 2 * kMebibyte));
  EXPECT_EQ(Fill("other", kMebibyte), kMebibyte);
  entries.clear();
  EXPECT_TRUE(backlog.HasRoom("deaf", 64 * kMebibyte));
}

TEST_F(SendBacklogTest, OneKeyWithManyConnectionsKeepsNothingFromAnother) {
  EXPECT_EQ(Fill("eve/1", kMebibyte) + Fill("eve/2", kMebibyte), 100 * kMebibyte);
  EXPECT_FALSE(backlog.HasRoom("eve/3", 2 * kMebibyte));
  EXPECT_TRUE(backlog.HasRoom("ev/1", 60 * kMebibyte));
  EXPECT_EQ(Fill("even/1", 20 * kMebibyte), 20 * kMebibyte) << "one at a time";
  EXPECT_FALSE(backlog.HasRoom("even/2", 20 * kMebibyte));
}

}  // namespace
}  // namespace warpsmith
