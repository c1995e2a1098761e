// The learner with a trainer that fails, as a training engine does when it loses a rank.
#include <gmock/gmock.h>

#include "learner/shell/testing_story.h"

namespace warpsmith {
namespace {

TEST(LostTrainer, TrainsEachTrajectoryOnceWhereverItDies) {
  // Two steps have three calls each: training, publishing and saving.
  for (int fatal_call = 0; fatal_call < 6; ++fatal_call) {
    LearnerStory story;
    ASSERT_TRUE(story.Passes());
    int calls = 0;
    story.fault = [&]() -> Status {
      if (calls++ != fatal_call) return {};
      return Fail(ErrorCode::kUnavailable, "a rank died");
    };
    story.WorkersFinishGroups(4);
    ASSERT_TRUE(story.Passes(60));
    EXPECT_EQ(story.WeightsOf({1, 2}), "start\n0.0\n0.1\n1.0\n1.1\n2.0\n2.1\n3.0\n3.1\n")
        << "call " << fatal_call;
    EXPECT_EQ(story.Heard<RunWaits>().at(0).why, "a rank died");
    EXPECT_THAT(story.Heard<RunRefused>(), testing::IsEmpty());
  }
}

TEST(LostTrainer, PausesTheRunAfterThreeFailuresInARowUntilItIsResumed) {
  for (const bool has_opened : {false, true}) {
    LearnerStory story;
    ASSERT_TRUE(!has_opened || story.Passes());
    int calls = 0;
    story.fault = [&]() -> Status {
      ++calls;
      return Fail(ErrorCode::kUnavailable, "a rank died");
    };
    if (has_opened) story.WorkersFinishGroups(2);
    ASSERT_TRUE(story.Passes(120));
    EXPECT_EQ(calls, 3);
    const RunWaits paused = story.Heard<RunWaits>().back();
    EXPECT_THAT(paused.why, testing::AllOf(testing::StartsWith("training failed 3 times in a row"),
                                           testing::EndsWith("a rank died")));
    ASSERT_NE(paused.failure, 0U);

    story.fault = {};
    story.Tell(RetryStep{story.run, paused.failure});
    ASSERT_TRUE(story.Passes());
    if (!has_opened) story.WorkersFinishGroups(2);
    ASSERT_TRUE(story.Passes());
    EXPECT_EQ(story.WeightsOf({1, 1}), "start\n0.0\n0.1\n1.0\n1.1\n");
  }
}

TEST(LostTrainer, DoesNotPauseForFailuresWithProgressBetweenThem) {
  LearnerStory story;
  ASSERT_TRUE(story.Passes());
  for (int step = 1; step <= 3; ++step) {
    int calls = 0;
    story.fault = [&]() -> Status {
      if (++calls > 2) return {};
      return Fail(ErrorCode::kUnavailable, "a rank died");
    };
    story.WorkersFinishGroups(2);
    ASSERT_TRUE(story.Passes(120));
    story.fault = {};
  }
  EXPECT_NE(story.WeightsOf({1, 3}), "none");
  EXPECT_THAT(story.Heard<RunWaits>(), testing::Each(testing::Field(&RunWaits::failure, 0U)));
}

TEST(LostTrainer, DoesNotPauseForAFullDisk) {
  LearnerStory story;
  ASSERT_TRUE(story.Passes());
  story.disk_is_full = true;
  story.WorkersFinishGroups(2);
  ASSERT_TRUE(story.Passes(120));
  story.disk_is_full = false;
  ASSERT_TRUE(story.Passes(60));
  EXPECT_NE(story.WeightsOf({1, 1}), "none");
  EXPECT_THAT(story.Heard<RunWaits>(), testing::Each(testing::Field(&RunWaits::failure, 0U)));
}

TEST(LostTrainer, ARejectedBatchFailsTheRunAndLeavesNoCheckpoint) {
  LearnerStory story;
  ASSERT_TRUE(story.Passes());
  story.fault = []() -> Status { return Fail(ErrorCode::kInvalidInput, "the sampler disagrees"); };
  story.WorkersFinishGroups(2);
  ASSERT_TRUE(story.Passes());
  EXPECT_EQ(story.Heard<RunRefused>().at(0).why, "the sampler disagrees");
  EXPECT_EQ(story.WeightsOf({1, 1}), "none");
}

}  // namespace
}  // namespace warpsmith
