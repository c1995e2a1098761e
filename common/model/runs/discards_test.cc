#include "common/model/runs/discards.h"

#include <gmock/gmock.h>

#include <limits>

namespace warpsmith {
namespace {

TEST(Discards, AreShownByTaskAndByReplyLength) {
  std::vector<DiscardCount> rows;
  EXPECT_THAT(DescribeDiscards(rows), testing::IsEmpty());
  AddDiscards({.task = TaskId("long"), .max_reply_tokens = 2500, .stale = 2}, rows);
  AddDiscards({.task = TaskId("long"), .max_reply_tokens = 4096, .dropped = 1}, rows);
  AddDiscards({.task = TaskId("short"), .max_reply_tokens = 3, .dropped = 4}, rows);
  AddDiscards({.dropped = 1}, rows);
  EXPECT_THAT(DescribeDiscards(rows),
              testing::ElementsAre(
                  "discarded by task: other tasks 1, long 3 (2 stale), short 4",
                  "discarded by reply tokens: [unknown] 1, [3-4] 4, [2049-4096] 3 (2 stale)"));
}

TEST(Discards, StayFewAndKeepTheirSumWithManyTasks) {
  std::vector<DiscardCount> rows;
  for (int task = 0; task < 100; ++task)
    AddDiscards({.task = TaskId(std::to_string(task)), .max_reply_tokens = 8, .stale = 1}, rows);
  ASSERT_EQ(rows.size(), kMaxDiscardRows + 1);
  EXPECT_EQ(rows.back(), (DiscardCount{.max_reply_tokens = 8, .stale = 68}));
}

TEST(Discards, ImplausibleCountsDoNotOverflow) {
  constexpr int64_t kLargest = std::numeric_limits<int64_t>::max();
  std::vector<DiscardCount> rows;
  for (int i = 0; i < 2; ++i)
    AddDiscards({.max_reply_tokens = kLargest, .stale = kLargest, .dropped = -1}, rows);
  ASSERT_EQ(rows.size(), 1U);
  EXPECT_GT(rows[0].stale, 0);
  EXPECT_EQ(rows[0].dropped, 0);
}

}  // namespace
}  // namespace warpsmith
