#include "tools/warpsmith/terminal/rollout_text.h"

#include <gmock/gmock.h>

#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/show.h"

namespace warpsmith {
namespace {

RunStatus CollapsedRun() {
  return {.run = RunId(3),
          .budget_evaluations = 1000,
          .finished_evaluations = 100,
          .correct_evaluations = 52,
          .cheats = 17,
          .recent_steps = {{.step = 8, .correct = 0.6, .cheats = 0.001},
                           {.step = 9,
                            .cheats = 0.5,
                            .reward = {.mean = -0.5, .deviation = 0.5},
                            .reply_tokens = {.mean = 90, .deviation = 12, .max = 128},
                            .entropy = 0.25}},
          .alarms = {{.ended_step = 5, .message = "it passed"}, {.message = "it lasts"}}};
}

TEST(RolloutText, TheProgressLineShowsTheLastStepAndNotTheTotals) {
  const std::string line = ProgressLine().Text(CollapsedRun(), {}, 200);
  EXPECT_THAT(line, testing::HasSubstr("  step 9: pass 0%, cheats 50%  alarm: it lasts"));
  EXPECT_THAT(line, testing::Not(testing::HasSubstr("52%")));
}

TEST(RolloutText, TheRunAndTheClusterShowCheatsAndAlarms) {
  EXPECT_THAT(Summary(CollapsedRun()),
              testing::HasSubstr(
                  "  turns caught cheating: 17; see warpsmith samples 3 --cheats\n"
                  "  step  pass  cheats  cut off  no gradient        reward   tokens  entropy\n"
                  "     8   60%     <1%       0%           0%   0.00 ± 0.00        -        -\n"
                  "     9    0%     50%       0%           0%  -0.50 ± 0.50  90 ± 12    0.250\n"
                  "  past alarm: it passed\n"
                  "  alarm: it lasts\n"));
  EXPECT_THAT(ShowCluster({.runs = {CollapsedRun()}}, {}),
              testing::HasSubstr("cheats: 17; alarm: it lasts"));
  EXPECT_EQ(RolloutSummary({}), "");
}

TEST(RolloutText, AStepHasARowForEachSuiteAndTurn) {
  const std::string text =
      StepRolloutsText({.all = {.turns = 4, .outcomes = {{"correct", 0.75}, {"timeout", 0.25}}},
                        .by_suite = {{.suite = "easy", .turns = 3, .outcomes = {{"correct", 1}}}},
                        .by_turn = {{.turn = 1, .turns = 1, .outcomes = {{"timeout", 1}}}}});
  EXPECT_THAT(text, testing::HasSubstr("\nsuite easy      3     100%       0%"));
  EXPECT_THAT(text, testing::HasSubstr("\nturn 2          1       0%     100%"));
}

}  // namespace
}  // namespace warpsmith
