#include "coordinator/core/runs.h"

#include <gtest/gtest.h>

#include <set>

#include "coordinator/core/testing.h"

namespace warpsmith {
namespace {

TrainingRun RunOf(RunSpec spec) {
  return TrainingRun(RunAdded{RunId(1), "key", std::move(spec), 0});
}

EpisodeSummary Episode(PolicyVersion version = {}) {
  Trajectory trajectory;
  trajectory.steps = MakeTurns(TaskId("small/any"), 0, 2, version);
  return Summarize(trajectory);
}

TEST(Run, NeverAdmitsMoreThanItsBudgetAndAllOfIt) {
  RunSpec spec = RandomSpec();
  spec.budget_evaluations = 23;  // groups of 4 x 2, and 7 left over: 3 x 2, then 1 x 1
  TrainingRun run = RunOf(spec);
  std::vector<int64_t> evaluations;
  while (const auto plan = run.NextGroup(DeviceKind::kHost)) {
    evaluations.push_back(plan->evaluations());
    run.Admit(*plan, DeviceKind::kHost);
  }
  EXPECT_EQ(evaluations, (std::vector<int64_t>{8, 8, 6, 1}));
  EXPECT_TRUE(run.spent());
}

TEST(Run, ReportsABudgetThatSamplesAModelOnOnlySomeTasks) {
  const auto problem_after = [](int64_t evaluations) {
    RunSpec spec = RandomSpec();
    spec.policy = "llm";
    spec.algorithm = {.turns = 1, .group = 1};
    spec.budget_evaluations = evaluations;
    TrainingRun run = RunOf(spec);
    while (const auto plan = run.NextGroup(DeviceKind::kHost)) run.Admit(*plan, DeviceKind::kHost);
    run.SetState(RunState::kFinishing);
    return run.Status().problem;
  };
  EXPECT_EQ(problem_after(2), "its budget covered only 2 of 3 tasks");
  EXPECT_EQ(problem_after(3), "");
}

TEST(Run, CountsTheSkippedRowsOfARepeatedStepOnce) {
  RunSpec spec = RandomSpec();
  spec.algorithm.objective = Objective::kSupervised;
  TrainingRun run = RunOf(spec);
  StepReport report;
  report.tokens = 1;
  report.skipped_rows = {{"malformed", 1}};
  for (const int step : {1, 2, 1, 2, 3}) {  // The learner restarts after step 2.
    report.step = step;
    report.loss = 1.0 / step;
    run.CountStep(report);
  }
  const SupervisedProgress progress = run.Status().supervised.value();
  EXPECT_EQ(progress.skipped_rows.at("malformed"), 3);
  EXPECT_DOUBLE_EQ(progress.loss, 1.0 / 3);
}

TEST(Run, EachCycleDrawsEveryTrainTaskOnceAndTheSeedDecidesTheOrder) {
  RunSpec spec = RandomSpec();
  spec.budget_evaluations = 10000;
  const auto draw = [](RunSpec s) {
    TrainingRun run = RunOf(std::move(s));
    std::vector<std::string> order;
    for (int i = 0; i < 30; ++i) {
      const auto plan = run.NextGroup(DeviceKind::kHost);
      order.push_back(plan->task.value());
      run.Admit(*plan, DeviceKind::kHost);
    }
    return order;
  };
  const auto order = draw(spec);
  for (size_t cycle = 0; cycle < 10; ++cycle)
    EXPECT_EQ(
        std::set<std::string>(order.begin() + 3 * cycle, order.begin() + 3 * cycle + 3).size(), 3u);
  EXPECT_EQ(order, draw(spec));
  spec.seed = 2;
  EXPECT_NE(order, draw(spec));
}

TEST(Run, TasksWithoutTrainCasesForTheDeviceAreNotDrawn) {
  RunSpec spec = RandomSpec();
  for (Task& task : spec.suites[0].tasks) task.host_cases.clear();
  EXPECT_FALSE(RunOf(spec).NextGroup(DeviceKind::kHost).has_value());
  EXPECT_TRUE(RunOf(spec).NextGroup(DeviceKind::kCuda).has_value());
}

TEST(Run, OnlyEpisodesOfTheNextBatchMayStartWithALanguageModelsPreviousWeights) {
  for (const bool is_language_model : {false, true}) {
    RunSpec spec = GrammarSpec();  // It has groups of 4, batches of 8 and a staleness of 1.
    if (is_language_model) spec.policy = "trained_llm";
    TrainingRun run = RunOf(spec);
    run.Fork({}, 1);
    run.line.Advance({1, 3});
    EXPECT_EQ(run.SlackSteps(ValidationGroup(1, 0)), 0U);
    for (const uint32_t spare_batch : {1U, 1U, 0U, 0U}) {
      const GroupPlan plan = run.NextGroup(DeviceKind::kHost).value();
      run.Admit(plan, DeviceKind::kHost);
      const uint32_t slack = is_language_model ? spare_batch : 0;
      EXPECT_EQ(run.SlackSteps(plan.group), slack);
      EXPECT_EQ(run.OpenTrainingGroups().back().oldest_step, 3 - slack);
    }
  }
}

TEST(Run, AContinuedRunStartsTheOpenGroupsOfTheEarlierOneAndSkipsItsConsumedOnes) {
  TrainingRun run = RunOf(GrammarSpec());
  ASSERT_TRUE(run.StartAtGroup(5, {6, 7, 9}));
  for (const uint64_t group : {5, 8, 10, 11}) {
    const GroupPlan plan = run.NextGroup(DeviceKind::kHost).value();
    EXPECT_EQ(plan.group, GroupId(group));
    run.Admit(plan, DeviceKind::kHost);
  }
}

TEST(Run, ALearningRunStaysWithinItsStalenessAndGoesOnWhenTrajectoriesAreConsumed) {
  TrainingRun run =
      RunOf(GrammarSpec());  // groups of 4, batches of 8, staleness 1: 16 episodes ahead
  std::vector<GroupPlan> plans;
  while (const auto plan = run.NextGroup(DeviceKind::kHost)) {
    run.Admit(*plan, DeviceKind::kHost);
    plans.push_back(*plan);
  }
  EXPECT_EQ(plans.size(), 4u);
  EXPECT_EQ(run.limit(), AdmissionLimit::kStaleness);
  CheckpointDurable checkpoint;
  checkpoint.version = {1, 1};
  for (int i = 0; i < 4; ++i) {
    const auto seq = run.Accept(plans[0].group, Episode());
    checkpoint.consumed.push_back({*seq, Fate::kTrained});
  }
  EXPECT_EQ(run.limit(), AdmissionLimit::kStaleness) << "accepted, but not consumed";
  run.ledger.Consume(checkpoint);
  EXPECT_EQ(run.limit(), AdmissionLimit::kNone);
  EXPECT_TRUE(run.NextGroup(DeviceKind::kHost).has_value());
}

TEST(Run, TrajectoriesThatAreTooOldMakeRoomForFreshOnes) {
  TrainingRun run = RunOf(GrammarSpec());
  run.line.Fork({}, 1);
  const auto plan = run.NextGroup(DeviceKind::kHost);
  run.Admit(*plan, DeviceKind::kHost);
  for (int i = 0; i < 4; ++i) run.Accept(plan->group, Episode({1, 0}));
  while (const auto next = run.NextGroup(DeviceKind::kHost)) run.Admit(*next, DeviceKind::kHost);
  EXPECT_EQ(run.running_episodes(), 12);
  run.line.Advance({1, 2});  // staleness 1
  EXPECT_EQ(run.limit(), AdmissionLimit::kNone);
}

TEST(Run, ASmallerGroupIsAdmittedWhenNothingRunsAndAWholeOneWouldNeverFit) {
  RunSpec spec = GrammarSpec();
  spec.algorithm.staleness = 0;
  spec.algorithm.batch_episodes = 4;
  TrainingRun run = RunOf(spec);
  const auto plan = run.NextGroup(DeviceKind::kHost);
  run.Admit(*plan, DeviceKind::kHost);
  for (int i = 0; i < 3; ++i) run.Accept(plan->group, Episode());
  EXPECT_FALSE(run.NextGroup(DeviceKind::kHost).has_value()) << "one still runs";
  run.GiveUp(plan->group, 2);
  const auto rest = run.NextGroup(DeviceKind::kHost);
  ASSERT_TRUE(rest.has_value());
  EXPECT_EQ(rest->episodes, 2u) << "one alone has no advantage";
}

TEST(Run, InfrastructureIsCountedApartAndIsNeverTheBest) {
  TrainingRun run = RunOf(RandomSpec());
  const auto plan = run.NextGroup(DeviceKind::kHost);
  run.Admit(*plan, DeviceKind::kHost);
  run.Evaluated(plan->task,
                {.evaluation = {.outcome = Infrastructure{InfrastructureKind::kDeviceLost, ""}}});
  run.Evaluated(plan->task, {.evaluation = {.outcome = Correct{{}, 1.5}}});
  EXPECT_FALSE(run.Accept(plan->group, Episode()).has_value())
      << "nothing is published for a run that does not learn";
  for (int i = 0; i < 3; ++i) run.GiveUp(plan->group, 2);
  const RunStatus status = run.Status();
  EXPECT_EQ(status.finished_evaluations, 2);
  EXPECT_EQ(status.correct_evaluations, 1);
  EXPECT_EQ(status.infrastructure_evaluations, 7);
  EXPECT_EQ(status.best_speedup, 1.5);
  EXPECT_EQ(status.best_task, plan->task);
}

}  // namespace
}  // namespace warpsmith
