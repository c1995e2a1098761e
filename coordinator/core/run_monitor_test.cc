#include "coordinator/core/run_monitor.h"

#include <gmock/gmock.h>

#include <array>
#include <cmath>
#include <utility>

#include "coordinator/core/testing_rollouts.h"
#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

bool MonitorUnmixed(uint64_t step, const StepRollouts& rollouts, RunMonitorState& state) {
  return MonitorStep(step, rollouts, rollouts.signals, state);
}

struct MonitoredRun {
  explicit MonitoredRun(uint64_t seed) : random(seed) {}

  void Train(const ScriptedPolicy& policy, uint64_t steps = 1) {
    for (uint64_t i = 0; i < steps; ++i)
      EXPECT_TRUE(MonitorUnmixed(++step, DrawRollouts(policy, random), state));
  }

  Random random;
  uint64_t step = 0;
  RunMonitorState state;
};

TEST(RunMonitor, HealthyRunsOfAnyShapeRaiseNoAlarm) {
  constexpr int kSteps = 150;
  for (uint64_t seed = 0; seed < 100; ++seed) {
    MonitoredRun run(seed);
    Random& random = run.random;
    ScriptedPolicy policy{.groups = 1 << random.Below(5),
                          .turns = 2 << random.Below(4),
                          .task_effect = random.Uniform(),
                          .correct = random.Uniform(),
                          .cheats = 0.3 * std::pow(random.Uniform(), 4),
                          .cut_off = 0.5 * std::pow(random.Uniform(), 2)};
    const bool learns = seed % 2 == 0;
    for (int step = 0; step < kSteps; ++step) {
      run.Train(policy);
      if (!learns) continue;
      policy.correct += (1 - policy.correct) / kSteps;
      policy.entropy *= 0.96;
    }
    for (const RunAlarm& alarm : run.state.alarms) ADD_FAILURE() << seed << ": " << alarm.message;
  }
}

TEST(RunMonitor, NamesEachSuddenFailureWithinThreeSteps) {
  const std::array<std::pair<AlarmKind, ScriptedPolicy>, 4> failures = {
      {{AlarmKind::kCorrectnessCollapse, {.correct = 0}},
       {AlarmKind::kEntropyCollapse, {.entropy = 0.06}},
       {AlarmKind::kRisingTruncation, {.cut_off = 0.65}},
       {AlarmKind::kRisingCheats, {.cheats = 0.6}}}};
  constexpr int kSeeds = 100;
  for (const auto& [kind, failing] : failures) {
    int in_time = 0;
    int at_its_start = 0;
    for (uint64_t seed = 0; seed < kSeeds; ++seed) {
      MonitoredRun run(seed);
      run.Train({}, 10 + run.random.Below(30));
      const uint64_t start = run.step + 1;
      run.Train(failing, 6);
      ASSERT_THAT(run.state.alarms, testing::ElementsAre(testing::Field(&RunAlarm::kind, kind)))
          << seed;
      const RunAlarm& alarm = run.state.alarms[0];
      EXPECT_EQ(alarm.ended_step, 0U) << seed;
      in_time += alarm.raised_step < start + 3 ? 1 : 0;
      at_its_start += alarm.since_step == start ? 1 : 0;
    }
    EXPECT_GE(in_time, 95) << ToString(kind);
    EXPECT_GE(at_its_start, 85) << ToString(kind);
  }
}

TEST(RunMonitor, FindsASlowRiseWithBoundedMemory) {
  MonitoredRun run(1);
  ScriptedPolicy policy;
  run.Train(policy, 300);
  for (; policy.cheats < 0.2; policy.cheats += 0.0004) run.Train(policy);
  ASSERT_EQ(run.state.alarms.size(), 1U);
  EXPECT_GT(run.state.alarms[0].since_step, 300U);
  EXPECT_EQ(run.state.recent_steps.size(), kRecentSteps);
  ASSERT_EQ(run.state.spans.size(), kMaxSignalSpans);
  uint64_t next = 1;
  for (const SignalSpan& span : run.state.spans) {
    EXPECT_EQ(span.first_step, std::exchange(next, span.last_step + 1));
    EXPECT_EQ(span.signals.cheats.groups,
              policy.groups * static_cast<int64_t>(next - span.first_step));
  }
}

TEST(RunMonitor, AnAlarmEndsAfterARecoveryAndCanReturn) {
  const ScriptedPolicy healthy{.turns = 1024, .task_effect = 0, .cheats = 0};
  ScriptedPolicy hacking = healthy;
  hacking.cheats = 1;
  MonitoredRun run(1);
  run.Train(healthy, 10);
  run.Train(hacking, 20);
  EXPECT_EQ(run.state.alarms.at(0).message,
            "rising cheats since step 11: 100% of turns caught cheating, 0% before");
  run.Train(healthy, 10);
  EXPECT_EQ(run.state.alarms.at(0).message, "rising cheats from step 11, recovered by step 35");
  run.Train(hacking, 3);
  ASSERT_EQ(run.state.alarms.size(), 1U);
  EXPECT_EQ(run.state.alarms[0].since_step, 41U);
  EXPECT_EQ(run.state.alarms[0].ended_step, 0U);
}

TEST(RunMonitor, IgnoresRepeatedAndImpossibleSteps) {
  MonitoredRun run(1);
  run.Train({}, 3);
  const RunMonitorState before = run.state;
  EXPECT_FALSE(MonitorUnmixed(3, DrawRollouts({}, run.random), run.state));
  EXPECT_FALSE(MonitorUnmixed(4, DrawRollouts({.entropy = NAN}, run.random), run.state));
  EXPECT_EQ(run.state, before);
}

class MonitoredCoordinatorTest : public CoordinatorTest {
 protected:
  MonitoredCoordinatorTest() {
    Registers(kAnna, 64);
    LearnerJoins("lena");
    RunSpec spec = GrammarSpec();
    spec.algorithm.staleness = 10;
    run_ = Submit(spec);
    LearnerSays("lena", Weights(run_, {1, 0}));
    Says(kAnna, WeightsInUse{run_, {1, 0}});
    for (const AssignJob& job : Heard<AssignJob>(kAnna)) Finishes(kAnna, job, {1, 0});
  }
  // Step 4 is the first with cheats.
  StepRollouts RolloutsOf(uint64_t step) {
    return DrawRollouts({.cheats = step < 4 ? 0.0 : 1.0}, random_);
  }
  void SaveStep(uint64_t step) {
    CheckpointDurable checkpoint = Checkpoint(run_, {1, step}, {1, step - 1}, {step - 1});
    checkpoint.report = {.step = step, .rollouts = RolloutsOf(step)};
    LearnerSays("lena", checkpoint);
  }

  RunId run_;
  Random random_{1};
};

TEST_F(MonitoredCoordinatorTest, TheStatusHasTheAlarmAlsoAfterARestart) {
  for (const uint64_t step : {1, 2, 2, 3, 4, 5, 6}) SaveStep(step);
  const RunStatus status = StatusOf(run_);
  ASSERT_EQ(status.alarms.size(), 1U);
  EXPECT_EQ(status.alarms[0].since_step, 4U);
  EXPECT_EQ(status.recent_steps.at(0).step, 2U);
  EXPECT_EQ(status.recent_steps.at(4).step, 6U);
  Restart();
  EXPECT_EQ(StatusOf(run_).alarms, status.alarms);
  EXPECT_EQ(StatusOf(run_).recent_steps, status.recent_steps);
}

TEST_F(MonitoredCoordinatorTest, AnAlarmDoesNotWaitForACheckpoint) {
  TrajectoriesTaken taken{.run = run_, .version = {1, 5}};
  for (uint64_t step = 1; step <= 5; ++step) taken.unsaved.push_back({step, RolloutsOf(step)});
  LearnerSays("lena", Weights(run_, taken.version));
  LearnerSays("lena", taken);
  EXPECT_EQ(StatusOf(run_).alarms.size(), 1U);
}

TEST_F(MonitoredCoordinatorTest, GoingBackToOlderWeightsForgetsTheLaterSteps) {
  for (uint64_t step = 1; step <= 5; ++step) SaveStep(step);
  ASSERT_EQ(StatusOf(run_).alarms.size(), 1U);
  LearnerJoins("leo", {.runs = {{.run = run_, .watermark = {.below = 3}, .version = {1, 3}}}});
  Restart();
  EXPECT_THAT(StatusOf(run_).alarms, testing::IsEmpty());
  EXPECT_EQ(StatusOf(run_).recent_steps.back().step, 3U);
}

TEST_F(CoordinatorTest, ARunThatDoesNotTrainCountsItsCheats) {
  Registers(kAnna);
  const RunId run = Submit(RandomSpec());
  StepsDone steps = Rest(Assigned(kAnna));
  auto& judged = std::get<Judged>(steps.steps.at(1));
  judged.evaluation.outcome = Rejected{"it calls PyTorch", RejectionKind::kCheat};
  judged.reward = Reward(RewardKind::kHybrid, judged.evaluation.outcome);
  Says(kAnna, steps);
  Restart();
  EXPECT_EQ(StatusOf(run).cheats, 1);
}

}  // namespace
}  // namespace warpsmith
