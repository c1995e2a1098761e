// Stories of runs that may spend only so much on models.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

TEST_F(CoordinatorTest, ARunThatHasSpentItsTokensEndsCompleteWithWhatItHas) {
  RunSpec spec = Episodes(8);
  spec.limits.tokens = 100;
  const RunId run = Submit(spec);
  Registers(kAnna);
  StepsDone some = Turns(Assigned(kAnna), 1);
  const auto spend = [&](int64_t tokens) {
    std::get<Generation>(some.steps[0]).spent = {.tokens = tokens, .cost = 0.5};
  };
  spend(60);
  Says(kAnna, some);
  Says(kAnna, some);  // said again, counted once
  EXPECT_EQ(StatusOf(run).spent, (Spending{.tokens = 60, .cost = 0.5}));
  Restart();
  EXPECT_EQ(StatusOf(run).spent.tokens, 60);
  Registers(kBert);
  some = Turns(Assigned(kBert), 1);
  spend(60);
  Says(kBert, some);
  const RunStatus status = StatusOf(run);
  EXPECT_EQ(status.state, RunState::kComplete);
  EXPECT_EQ(status.finished_evaluations, 2);
  EXPECT_EQ(status.jobs_leased + status.jobs_queued, 0);
  EXPECT_THAT(status.problem, HasSubstr("120 of 100 tokens"));
  EXPECT_FALSE(Heard<CancelJob>(kBert).empty()) << "what is under way would go on spending";
}

TEST_F(CoordinatorTest, TokensWithoutAStepCountTowardTheLimitAndAfterTheRunsEnd) {
  RunSpec spec = Episodes(8);
  spec.limits.cost = 2;
  const RunId run = Submit(spec);
  Registers(kAnna);
  Says(kAnna, UnrecordedSpending{run, {.tokens = -60}});
  Says(kAnna, UnrecordedSpending{RunId(99), {.tokens = 5}});
  Says(kAnna, UnrecordedSpending{run, {.tokens = 60, .cost = 2}});
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("2.00 of 2.00"));
  EXPECT_NE(StatusOf(run).state, RunState::kRunning);
  Says(kAnna, UnrecordedSpending{run, {.tokens = 30, .cost = 1}});
  Restart();
  EXPECT_EQ(StatusOf(run).spent, (Spending{.tokens = 90, .cost = 3}));
}

TEST_F(CoordinatorTest, AWorkerCannotEarnTokens) {
  const RunId run = Submit(Episodes(8));
  Registers(kAnna);
  StepsDone some = Turns(Assigned(kAnna), 1);
  std::get<Generation>(some.steps[0]).spent.tokens = -60;
  Says(kAnna, some);
  EXPECT_EQ(StatusOf(run).spent, Spending{});
  EXPECT_EQ(StatusOf(run).finished_evaluations, 0);
}

TEST_F(CoordinatorTest, CutOffRepliesAndShortenedPromptsAreCountedOnceAndDurably) {
  const RunId run = Submit(Episodes(8));
  Registers(kAnna);
  StepsDone some = Turns(Assigned(kAnna), 1);
  std::get<Generation>(some.steps[0]).stop = GenerationStop::kLength;
  std::get<Generation>(some.steps[0]).prompt_shortened = true;
  Says(kAnna, some);
  Says(kAnna, some);
  Restart();
  EXPECT_EQ(StatusOf(run).cut_off_replies, 1);
  EXPECT_EQ(StatusOf(run).shortened_prompts, 1);
}

}  // namespace
}  // namespace warpsmith
