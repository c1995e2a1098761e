// The learner with a run whose reward function fails.
#include <gmock/gmock.h>

#include "learner/shell/testing_story.h"

namespace warpsmith {
namespace {

class FailingRewardFunction : public testing::Test, public LearnerStory {
 protected:
  void SetUp() override {
    spec.algorithm.reward_function = "mine";
    ASSERT_TRUE(Passes());
    fault = [this]() -> Status {
      ++calls;
      return Fail(ErrorCode::kUnavailable, "it raised\nTraceback");
    };
    WorkersFinishGroups(2);
    ASSERT_TRUE(Passes(60));
  }

  int calls = 0;
};

TEST_F(FailingRewardFunction, IsCalledAgainOnlyAfterTheRunWasResumed) {
  EXPECT_EQ(calls, 1);
  const RunWaits first = Heard<RunWaits>().back();
  EXPECT_EQ(first.why, "it raised\nTraceback");
  ASSERT_NE(first.failure, 0U);

  Tell(RetryStep{run, first.failure});
  Tell(RetryStep{run, first.failure});
  ASSERT_TRUE(Passes());
  EXPECT_EQ(calls, 2) << "a retransmission is no second resume";
  const uint32_t second = Heard<RunWaits>().back().failure;
  EXPECT_GT(second, first.failure);

  fault = {};
  Tell(RetryStep{run, second});
  ASSERT_TRUE(Passes());
  EXPECT_EQ(WeightsOf({1, 1}), "start\n0.0\n0.1\n1.0\n1.1\n");
  EXPECT_EQ(reports.at({1, 1}).report.mean_reward, 7) << "the trainer got the function's rewards";
  EXPECT_EQ(Heard<RunWaits>().back().why, "");
  EXPECT_THAT(Heard<RunRefused>(), testing::IsEmpty());
}

TEST_F(FailingRewardFunction, LosesNoEpisodeIfTheLearnerRestartsMeanwhile) {
  fault = {};
  LearnerStarts();
  ASSERT_TRUE(Passes());
  EXPECT_EQ(WeightsOf({2, 1}), "start\n0.0\n0.1\n1.0\n1.1\n");
}

}  // namespace
}  // namespace warpsmith
