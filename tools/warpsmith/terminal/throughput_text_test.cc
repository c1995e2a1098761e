#include "tools/warpsmith/terminal/throughput_text.h"

#include <gmock/gmock.h>

#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/show.h"

namespace warpsmith {
namespace {

RunStatus RunWithIdleServers() {
  return {.run = RunId(3),
          .state = RunState::kRunning,
          .throughput = RunThroughput{.steps = 10,
                                      .episodes_per_s = 0.05,
                                      .tokens_per_s = 1536,
                                      .servers_busy = 0.15,
                                      .evaluators_busy = 0.1,
                                      .trainer_busy = 0.12,
                                      .mean_staleness = 0.9,
                                      .max_staleness = 1,
                                      .bottleneck = Bottleneck::kWorkerCapacity,
                                      .advice = "remove `capacity`"}};
}

TEST(ThroughputText, TheRunAndTheClusterShowTheSharesAndTheAdvice) {
  const std::string expected =
      "  throughput over 10 steps: 0.05 episodes/s (180 an hour), 1536 reply tokens/s; mean age "
      "0.9 steps, at most 1\n"
      "  busy: model servers 15%, evaluators 10%, trainer 12%\n"
      "  bottleneck: worker capacity; remove `capacity`\n";
  EXPECT_THAT(Summary(RunWithIdleServers()), testing::HasSubstr(expected));
  EXPECT_THAT(ShowCluster({.runs = {RunWithIdleServers()}}, {}),
              testing::HasSubstr("\nrun 3:\n" + expected));
}

TEST(ThroughputText, OmitsWhatWasNotMeasured) {
  EXPECT_EQ(ThroughputSummary({}), "");
  EXPECT_EQ(ThroughputSummary({.throughput = RunThroughput{.steps = 1, .episodes_per_s = 40}}),
            "  throughput over 1 step: 40.00 episodes/s; mean age 0.0 steps, at most 0\n"
            "  busy: evaluators 0%, trainer 0%\n");
}

TEST(ThroughputText, TheClusterOmitsRunsThatHaveEnded) {
  RunStatus run = RunWithIdleServers();
  run.state = RunState::kComplete;
  EXPECT_EQ(ThroughputOfRuns({.runs = {run}}), "");
}

}  // namespace
}  // namespace warpsmith
