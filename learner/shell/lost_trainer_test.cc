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
