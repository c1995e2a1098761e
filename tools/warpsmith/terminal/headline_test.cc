#include "tools/warpsmith/terminal/headline.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/show.h"

namespace warpsmith {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

Evaluation TiedAt(double speedup) {
  Measurement measurement;
  measurement.speedup = speedup;
  measurement.speedup_low = speedup - 0.5;
  measurement.speedup_high = speedup + 0.5;
  measurement.comparison = Comparison::kTie;
  Evaluation evaluation;
  evaluation.outcome = Correct{.measurements = {measurement}, .speedup = speedup};
  return evaluation;
}

BestRow ScreenedRow(const std::string& task, double speedup) {
  return {.task = TaskId(task), .candidate = "source", .evaluation = TiedAt(speedup)};
}

RunStatus RunWithALuckyScreening() {
  return {.run = RunId(1),
          .state = RunState::kComplete,
          .best_speedup = 1.82,
          .best_task = TaskId("a/lucky")};
}

TEST(Headline, IsTheHighestConfirmedSpeedup) {
  BestRow lucky = ScreenedRow("a/lucky", 1.82);
  lucky.confirmation = TiedAt(1.2);
  BestRow steady = ScreenedRow("a/steady", 1.5);
  steady.confirmation = TiedAt(1.45);
  const auto headline =
      HeadlineOf({.run = RunId(1), .rows = {lucky, steady, ScreenedRow("a/pending", 3)}});
  const RunStatus run = RunWithALuckyScreening();
  EXPECT_THAT(
      Summary(run, headline),
      AllOf(HasSubstr("best: 1.450x confirmed on a/steady (95 % interval 0.950 to 1.950, tie)"),
            Not(HasSubstr("1.82"))));
  ClusterStatus cluster;
  cluster.runs = {run};
  EXPECT_THAT(ShowCluster(cluster, {{run.run, headline.value_or(Headline{})}}),
              AllOf(testing::ContainsRegex("1.45x confirmed +a/steady"), Not(HasSubstr("1.82"))));
}

TEST(Headline, NeedsOnlyTheRowOfTheBestConfirmedKernel) {
  RunStatus run = RunWithALuckyScreening();
  EXPECT_EQ(HeadlineRequest(run), (GetBest{.run = run.run, .if_confirmed = true}));
  run.best_is_confirmed = true;
  EXPECT_EQ(HeadlineRequest(run), (GetBest{.run = run.run, .task = run.best_task}));
  run.state = RunState::kFinishing;
  EXPECT_FALSE(HeadlineRequest(run));
}

TEST(Headline, IgnoresAKernelThatFailedItsConfirmation) {
  Evaluation wrong;
  wrong.outcome = WrongOutput{};
  BestRow row = ScreenedRow("a/lucky", 1.82);
  row.confirmation = wrong;
  EXPECT_FALSE(HeadlineOf({.run = RunId(1), .rows = {row}}));
}

TEST(Headline, AnUnconfirmedFigureIsLabelledAsScreened) {
  const RunStatus run = RunWithALuckyScreening();
  EXPECT_THAT(Summary(run), HasSubstr("best: 1.820x screened on a/lucky (not confirmed)"));
  EXPECT_THAT(ProgressLine().Text(run, TimePoint{}, 160), HasSubstr("best 1.82x screened"));
  ClusterStatus cluster;
  cluster.runs = {run};
  EXPECT_THAT(ShowCluster(cluster), HasSubstr("1.82x screened"));
}

}  // namespace
}  // namespace warpsmith
