#include "tools/warpsmith/terminal/validation_text.h"

#include <gmock/gmock.h>

#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/show.h"

namespace warpsmith {
namespace {

TEST(ValidationText, StatusAndProgressShowTheScoresAndTheRunningRound) {
  const ValidationRound first{.number = 1,
                              .evaluations = 7,
                              .masked_evaluations = 1,
                              .mean_reward = -0.5,
                              .fast_threshold = 1};
  const ValidationRound best{.number = 2,
                             .version = {1, 20},
                             .evaluations = 8,
                             .timed_evaluations = 6,
                             .mean_reward = 0.5,
                             .correct_rate = 0.75,
                             .fast_p = 0.25,
                             .fast_threshold = 1,
                             .speedup = 0.9};
  const std::string scores = "step 20: correct 75%, fast_1 25%, speed-up 0.90x, reward 0.500";
  RunStatus status{.validation = ValidationStatus{first, best, best}};
  EXPECT_THAT(
      Summary(status),
      testing::HasSubstr(
          "  validation at step 0: correct 0%, fast_1 0%, speed-up -, reward -0.500, 1 masked\n"
          "  validation at " +
          scores + "\n  best checkpoint at " + scores + "\n"));
  EXPECT_THAT(ShowCluster({.runs = {status}}, {}), testing::HasSubstr(scores));
  status.validation->running = {.version = {1, 40}, .episodes = 8, .finished_episodes = 3};
  EXPECT_THAT(ProgressLine().Text(status, {}, 160),
              testing::HasSubstr("validating step 40: 3/8 episodes"));
}

TEST(ValidationText, IsEmptyForARunWithoutValidation) {
  EXPECT_EQ(ValidationNote({}), "");
  EXPECT_EQ(ValidationSummary({}), "");
}

}  // namespace
}  // namespace warpsmith
