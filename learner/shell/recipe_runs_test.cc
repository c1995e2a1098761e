// Runs with dynamic sampling, and runs on chat demonstrations.
#include <gmock/gmock.h>

#include "learner/shell/testing_story.h"

namespace warpsmith {
namespace {

class RecipeRuns : public LearnerStory, public testing::Test {};

TEST_F(RecipeRuns, ReplacedGroupsAreReleasedBeforeTheStepAndDroppedOnceAcrossARestart) {
  spec.algorithm.max_replaced_groups = 2;
  ASSERT_TRUE(Passes());
  WorkersFinishGroups(3);  // Every episode of this story earns the same reward.
  ASSERT_TRUE(Passes());
  EXPECT_TRUE(reports.empty());
  ASSERT_FALSE(Heard<TrajectoriesTaken>().empty());
  EXPECT_EQ(Heard<TrajectoriesTaken>().back().watermark, TrainingWatermark{.below = 4});

  LearnerStarts();
  ASSERT_TRUE(Passes());
  WorkersFinishGroups(1);
  ASSERT_TRUE(Passes());
  ASSERT_EQ(reports.size(), 1U);
  const CheckpointDurable& step = reports.begin()->second;
  EXPECT_EQ(step.report.replaced_groups, 2);
  EXPECT_EQ(step.consumed.size(), 8U);
  EXPECT_EQ(WeightsOf(step.version), "start\n2.0\n2.1\n3.0\n3.1\n");
}

TEST_F(RecipeRuns, TheSignalsOfReplacedAndTrainedGroupsAreSent) {
  spec.algorithm.max_replaced_groups = 1;
  ASSERT_TRUE(Passes());
  WorkersFinishGroups(3);
  ASSERT_TRUE(Passes());
  ASSERT_EQ(reports.size(), 1U);
  const TaskId task("starter/gelu");
  EXPECT_THAT(Heard<TrajectoriesTaken>().back().signals,
              testing::ElementsAre(GroupSignal{GroupId(0), task, false},
                                   GroupSignal{GroupId(1), task, false},
                                   GroupSignal{GroupId(2), task, false}));
  const size_t messages = Heard<TrajectoriesTaken>().size();
  ASSERT_TRUE(Passes());
  EXPECT_EQ(Heard<TrajectoriesTaken>().size(), messages) << "there is nothing new";
}

TEST_F(RecipeRuns, ALastStepWhoseGroupsWereAllReplacedSaysWhy) {
  spec.algorithm.max_replaced_groups = 2;
  ASSERT_TRUE(Passes());
  WorkersFinishGroups(2);
  RunCloses();
  ASSERT_TRUE(Passes());
  ASSERT_TRUE(trained_version);
  const StepReport& report = reports.rbegin()->second.report;
  EXPECT_THAT(report.no_gradient, testing::HasSubstr("rewards are equal"));
  EXPECT_EQ(report.mean_reward, 1);
}

TEST_F(RecipeRuns, ARunOnConversationsMakesExactlyItsStepsAcrossARestart) {
  spec.conversations = "/data/chats.jsonl";
  spec.budget_evaluations = 4 * 49 + 1;
  spec.algorithm.checkpoint_steps = 4;
  last_step = 5;
  ASSERT_TRUE(Passes(40));
  EXPECT_EQ(Heard<TrajectoriesTaken>().back().version.step, 5U);
  last_step = 50;
  ASSERT_TRUE(Passes(20));
  EXPECT_FALSE(trained_version);
  LearnerStarts();
  ASSERT_TRUE(Passes(200));
  EXPECT_EQ(trained_version.value_or(PolicyVersion{}).step, 50U);
  std::vector<uint64_t> steps;
  for (const auto& [version, report] : reports) steps.push_back(version.step);
  EXPECT_THAT(steps, testing::SizeIs(50));
  EXPECT_EQ(std::set(steps.begin(), steps.end()).size(), 50U);
}

TEST_F(RecipeRuns, APausedRunLeavesItsWaitingBatchesUntilItIsResumed) {
  ASSERT_TRUE(Passes());
  last_step = 0;
  WorkersFinishGroups(3);
  RunCloses();
  ASSERT_TRUE(Passes());
  EXPECT_TRUE(reports.empty());
  last_step.reset();
  TellOpenGroups();
  ASSERT_TRUE(Passes());
  EXPECT_EQ(trained_version.value_or(PolicyVersion{}).step, 2U);
}

}  // namespace
}  // namespace warpsmith
