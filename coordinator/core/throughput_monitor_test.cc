// A run's throughput, from the messages of its worker and its learner to the status and the store.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

// The run's staleness limit admits one group of four episodes at a time.
class ThroughputMonitorTest : public CoordinatorTest {
 protected:
  void StartRun(int64_t groups) {
    Registers(kAnna, 64);
    LearnerJoins("lena");
    RunSpec spec = GrammarSpec();
    spec.algorithm.batch_episodes = 4;
    spec.algorithm.staleness = 0;
    spec.budget_evaluations = groups * 4 * spec.algorithm.turns;
    run_ = Submit(spec);
    LearnerSays("lena", Weights(run_, {1, 0}));
  }
  // The step takes 2 s, of which the trainer uses 0.5 s.
  void TrainStep(uint64_t step, double device_seconds) {
    Says(kAnna, WeightsInUse{run_, {1, step - 1}});
    for (const AssignJob& job : Heard<AssignJob>(kAnna)) Finishes(kAnna, job, {1, step - 1});
    Pass(seconds(2));
    Says(kAnna, Heartbeat{.device_time = {{DeviceKind::kHost, device_seconds}}});
    LearnerSays("lena", Weights(run_, {1, step}));
    const uint64_t first = 4 * (step - 1);
    CheckpointDurable checkpoint =
        Checkpoint(run_, {1, step}, {1, step - 1}, {first, first + 1, first + 2, first + 3});
    checkpoint.report = {.step = step, .episodes = 4, .seconds = 0.5};
    LearnerSays("lena", checkpoint);
  }
  void TrainBeyondWarmUp(double device_seconds) {
    for (const uint64_t step : {1, 2, 3}) TrainStep(step, device_seconds);
    EXPECT_EQ(Shown().advice, "");
    TrainStep(4, device_seconds);
  }
  RunThroughput Shown() { return StatusOf(run_).throughput.value_or(RunThroughput{}); }

  RunId run_;
};

TEST_F(ThroughputMonitorTest, TheStatusAndTheStepsReportNameTheStalenessThatIdlesTheCluster) {
  StartRun(10);
  EXPECT_EQ(StatusOf(run_).throughput, std::nullopt);
  TrainBeyondWarmUp(0.25);
  const RunThroughput measured = Shown();
  EXPECT_EQ(measured.last_step, 4U);
  EXPECT_EQ(measured.episodes_per_s, 2);
  EXPECT_EQ(measured.evaluators_busy, 0.125);
  EXPECT_EQ(measured.trainer_busy, 0.25);
  EXPECT_EQ(measured.bottleneck, Bottleneck::kStaleness);
  EXPECT_EQ(measured.advice, "raise `algorithm.staleness` from 0");
  Do(ClientAsked{ClientId("client"), {1, GetHistory{.run = run_}}});
  const auto history = std::get<History>(image.Query(Done<QueryStore>().at(0)));
  EXPECT_EQ(history.steps.at(3).throughput, measured);
  Restart();
  EXPECT_EQ(Shown(), measured);
}

TEST_F(ThroughputMonitorTest, BusyDevicesAreTheBottleneckWhateverHoldsTheRunBack) {
  StartRun(10);
  TrainBeyondWarmUp(1.9);
  EXPECT_EQ(Shown().bottleneck, Bottleneck::kEvaluators);
}

TEST_F(ThroughputMonitorTest, ImplausibleDeviceTimeIsIgnored) {
  StartRun(10);
  TrainStep(1, NAN);
  TrainStep(2, 1);
  EXPECT_EQ(Shown().evaluators_busy, 0.25);
}

TEST_F(ThroughputMonitorTest, TheStatusKeepsTheFiguresFromBeforeTheClusterDrains) {
  StartRun(7);
  for (uint64_t step = 1; step <= 7; ++step) TrainStep(step, 0.25);
  EXPECT_LT(Shown().last_step, 7U);
  EXPECT_EQ(Shown().bottleneck, Bottleneck::kStaleness);
}

}  // namespace
}  // namespace warpsmith
