// Runs whose budget is a number of learner steps.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

// A batch is one group of four episodes, and the staleness limit would admit many of them.
class BudgetStepsTest : public CoordinatorTest {
 protected:
  BudgetStepsTest() {
    Registers(kAnna, 64);
    LearnerJoins("lena");
    RunSpec spec = GrammarSpec();
    spec.algorithm.batch_episodes = 4;
    spec.algorithm.staleness = 8;
    spec.budget_steps = 2;
    run_ = Submit(spec);
    LearnerSays("lena", Weights(run_, {1, 0}));
    Says(kAnna, WeightsInUse{run_, {1, 0}});
  }
  // Returns the number of episodes.
  size_t FinishAll(uint64_t step) {
    const std::vector<AssignJob> jobs = Heard<AssignJob>(kAnna);
    for (const AssignJob& job : jobs) Finishes(kAnna, job, {1, step});
    return jobs.size();
  }
  void Train(uint64_t step, uint64_t first) {
    LearnerSays("lena", Weights(run_, {1, step}));
    Says(kAnna, WeightsInUse{run_, {1, step}});
    LearnerSays("lena", Checkpoint(run_, {1, step}, {1, step - 1},
                                   {first, first + 1, first + 2, first + 3}));
  }

  RunId run_;
};

TEST_F(BudgetStepsTest, AdmitsOnlyWhatTheStepsNeedAndClosesAfterTheLast) {
  EXPECT_EQ(FinishAll(0), 8U);
  Train(1, 0);
  EXPECT_EQ(FinishAll(1), 0U);
  EXPECT_EQ(StatusOf(run_).state, RunState::kRunning);
  Train(2, 4);
  EXPECT_EQ(FinishAll(2), 0U);
  EXPECT_EQ(StatusOf(run_).state, RunState::kFinishing);
  EXPECT_EQ(StatusOf(run_).budget_steps, 2);
}

TEST_F(BudgetStepsTest, ReplacesAGroupThatDynamicSamplingDropped) {
  EXPECT_EQ(FinishAll(0), 8U);
  LearnerSays("lena", TrajectoriesTaken{.run = run_, .watermark = {.below = 4}, .version = {1, 0}});
  EXPECT_EQ(FinishAll(0), 4U);
  EXPECT_EQ(FinishAll(0), 0U);
}

TEST_F(BudgetStepsTest, ARunThatDoesNotTrainHasNoSteps) {
  RunSpec spec = RandomSpec();
  spec.budget_steps = 2;
  EXPECT_THAT(std::get<RequestFailed>(Ask(SubmitRun{"other", spec})).why,
              testing::HasSubstr("budget.steps"));
}

}  // namespace
}  // namespace warpsmith
