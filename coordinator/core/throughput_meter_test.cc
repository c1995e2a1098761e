#include "coordinator/core/throughput_meter.h"

#include <gtest/gtest.h>

#include <cmath>

namespace warpsmith {
namespace {

// Each step takes 100 s, in which 50 episodes finish with 2,000 tokens and 40 s of GPU time.
class ThroughputMeterTest : public testing::Test {
 protected:
  ThroughputMeterTest() { meter_.EndStep(now_, version_, counts_); }

  void RunStep(Bottleneck cause = Bottleneck::kStaleness,
               std::optional<double> servers_busy = 0.5) {
    now_ += std::chrono::seconds(100);
    meter_.Observe(std::chrono::seconds(100), cause, servers_busy);
    meter_.CountTokens(2000);
    counts_.episodes += 50;
    counts_.device_seconds[DeviceKind::kCuda] += 40;
    counts_.device_seconds[DeviceKind::kHost] += 99;
    ++version_.step;
    meter_.EndStep(now_, version_, counts_);
  }
  std::optional<RunThroughput> Report(uint64_t step, const StepReport& report = {.seconds = 30}) {
    return meter_.Measure({version_.incarnation, step}, report, {DeviceKind::kCuda, 2});
  }
  RunThroughput ReportLast(const StepReport& report = {.seconds = 30}) {
    return Report(version_.step, report).value_or(RunThroughput{});
  }

  ThroughputMeter meter_;
  TimePoint now_{};
  PolicyVersion version_{1, 0};
  ThroughputMeter::Counts counts_;
};

TEST_F(ThroughputMeterTest, ReportsRatesSharesAndAges) {
  RunStep(Bottleneck::kStaleness, 0.25);
  ReportLast({.episodes = 10, .mean_staleness = 4, .seconds = 40, .max_staleness = 6});
  RunStep(Bottleneck::kModelServers, 0.75);
  EXPECT_EQ(ReportLast({.episodes = 30, .mean_staleness = 2, .seconds = 60, .max_staleness = 3}),
            (RunThroughput{.steps = 2,
                           .seconds = 200,
                           .episodes_per_s = 0.5,
                           .tokens_per_s = 20,
                           .servers_busy = 0.5,
                           .evaluators_busy = 0.2,
                           .trainer_busy = 0.5,
                           .mean_staleness = 2.5,
                           .max_staleness = 6,
                           .bottleneck = Bottleneck::kStaleness,
                           .last_step = 2}));
}

TEST_F(ThroughputMeterTest, ForgetsACauseAndAnAgeThatLeftTheWindow) {
  RunStep(Bottleneck::kValidation, 0.0);
  ReportLast({.max_staleness = 9});
  RunThroughput measured;
  for (uint64_t step = 1; step < ThroughputMeter::kWindowSteps; ++step) {
    RunStep(Bottleneck::kStaleness, 0.8);
    measured = ReportLast();
  }
  EXPECT_EQ(measured.max_staleness, 9);
  EXPECT_DOUBLE_EQ(measured.servers_busy.value_or(0), 0.72);
  RunStep(Bottleneck::kStaleness, 0.8);
  measured = ReportLast();
  EXPECT_EQ(measured.steps, ThroughputMeter::kWindowSteps);
  EXPECT_EQ(measured.max_staleness, 0);
  EXPECT_DOUBLE_EQ(measured.servers_busy.value_or(0), 0.8);
}

TEST_F(ThroughputMeterTest, ReportsThatArriveTogetherDescribeTheirOwnSteps) {
  RunStep(Bottleneck::kValidation, 0.4);
  RunStep(Bottleneck::kStaleness, 0.0);
  EXPECT_EQ(Report(1).value_or(RunThroughput{}).bottleneck, Bottleneck::kValidation);
  EXPECT_EQ(ReportLast().bottleneck, Bottleneck::kStaleness);
}

TEST_F(ThroughputMeterTest, IgnoresARepeatedReportAndEstimatesALostOne) {
  RunStep();
  RunStep();
  EXPECT_DOUBLE_EQ(ReportLast().trainer_busy, 0.3);
  EXPECT_EQ(Report(2), std::nullopt);
  EXPECT_EQ(Report(1), std::nullopt);
}

TEST_F(ThroughputMeterTest, HasNoShareOfTheServersWithoutTheirLoad) {
  RunStep(Bottleneck::kEvaluators, std::nullopt);
  const RunThroughput measured = ReportLast();
  EXPECT_EQ(measured.servers_busy, std::nullopt);
  EXPECT_EQ(measured.bottleneck, Bottleneck::kEvaluators);
}

TEST_F(ThroughputMeterTest, ALearnersRestartStartsANewWindow) {
  RunStep();
  now_ += std::chrono::hours(1);
  ++version_.incarnation;
  meter_.EndStep(now_, version_, counts_);
  EXPECT_EQ(meter_.Measure({1, 1}, {}, {}), std::nullopt);
  RunStep();
  EXPECT_EQ(ReportLast().seconds, 100);
}

TEST_F(ThroughputMeterTest, ARestartedCoordinatorMeasuresOnlyWholeSteps) {
  meter_ = {};
  version_.step = 5;
  meter_.EndStep(now_, version_, counts_);
  RunStep();
  EXPECT_EQ(Report(6), std::nullopt);
  RunStep();
  EXPECT_EQ(ReportLast().steps, 1);
}

TEST_F(ThroughputMeterTest, StaysFiniteWhateverALearnerReports) {
  RunStep();
  const RunThroughput measured =
      ReportLast({.episodes = 4, .mean_staleness = NAN, .seconds = INFINITY});
  EXPECT_EQ(measured.mean_staleness, 0);
  EXPECT_EQ(measured.trainer_busy, 1);
}

}  // namespace
}  // namespace warpsmith
