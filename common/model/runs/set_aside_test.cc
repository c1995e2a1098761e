#include "common/model/runs/set_aside.h"

#include <gtest/gtest.h>

#include "common/model/episodes/trajectory.h"
#include "common/model/outcomes/plausible.h"

namespace warpsmith {
namespace {

TEST(SetAsideTest, CountsByReasonAndNamesTheFirstTasks) {
  std::vector<SetAsideItems> all;
  for (int i = 0; i < 30; ++i)
    AddSetAside({SetAsideReason::kPromptTooLong, 1, {std::to_string(i)}, std::to_string(i)}, all);
  AddSetAside({SetAsideReason::kLateReply, 2, {"a"}, "two\nlines"}, all);
  AddSetAside({SetAsideReason::kLateReply, 1, {"a"}, "later"}, all);
  EXPECT_EQ(ListSetAside(all), "3 late replies, 30 tasks whose prompts are too long");
  EXPECT_EQ(DescribeSetAside(all[0]), "3 late replies (a); the first: two lines");
  EXPECT_EQ(all[1].tasks.size(), kMaxSetAsideTasks);
  EXPECT_TRUE(DescribeSetAside(all[1]).ends_with("19, ...); the first: 0"));
}

TEST(SetAsideTest, BoundsWhatAPeerReports) {
  std::vector<SetAsideItems> all;
  AddSetAside({SetAsideReason::kLateReply, -1}, all);
  AddSetAside({static_cast<SetAsideReason>(200), 1}, all);
  EXPECT_TRUE(all.empty());
  const std::string start(kMaxSetAsideExampleBytes - 1, 'x');
  for (int i = 0; i < 2; ++i)
    AddSetAside({SetAsideReason::kLateReply, INT64_MAX, {}, start + "\u00e9"}, all);
  EXPECT_GT(all.at(0).count, 0);
  EXPECT_EQ(all.at(0).example, start);
}

TEST(SetAsideTest, AnOversizedReplyKeepsItsCostAndItsFailedTries) {
  const Generation kept = WithinStepLimit({.ids = {1, 2},
                                           .versions = {{0, {1, 3}}, {1, {1, 4}}},
                                           .text = std::string(kMaxStepBytes + 1, 'x'),
                                           .spent = {.tokens = 7},
                                           .set_aside = {{SetAsideReason::kLateReply, 1}}});
  EXPECT_EQ(kept.unusable, SetAsideReason::kOversizedReply);
  EXPECT_EQ(ListSetAside(kept.set_aside), "1 late reply, 1 oversized reply");
  EXPECT_EQ(kept.spent.tokens, 7);
  EXPECT_EQ(OldestVersion(kept), (PolicyVersion{1, 3}));
  EXPECT_TRUE(CheckGeneration(kept, nullptr));
}

}  // namespace
}  // namespace warpsmith
