#include "tools/warpsmith/terminal/sample_text.h"

#include <gmock/gmock.h>

#include "tools/warpsmith/terminal/progress.h"

namespace warpsmith {
namespace {

TEST(SampleText, ShowsBothRewardsOnlyWhereTheyDifferAndWhyAnAdvantageIsMissing) {
  const std::vector<TrainingSample> samples{
      {.group = GroupId(3),
       .task = TaskId("a/b"),
       .fate = SampleFate::kTrained,
       .step = 2,
       .turns = {{0, "correct", 2, 2.0, 1.5, 0.25, TurnUse::kTrained},
                 {1, "timeout", 0, -1.0, -1.0, std::nullopt, TurnUse::kTooLong}}},
      {.group = GroupId(4),
       .task = TaskId("a/c"),
       .fate = SampleFate::kTrained,
       .step = 3,
       .no_gradient = "all advantages are zero",
       .turns = {{.outcome = "correct", .reward = 1}}},
      {.group = GroupId(5), .task = TaskId("a/d")}};
  EXPECT_EQ(SampleTable(samples),
            "group  episode  task  fate     step  turn  outcome                 reward  advantage\n"
            "    3        0  a/b   trained     2     1  correct  2.000 (learner 1.500)      +0.25\n"
            "    3        0  a/b   trained     2     2  timeout                 -1.000   too_long\n"
            "    4        0  a/c   trained     3     1  correct                  1.000    unknown\n"
            "    5        0  a/d   pending     -     -  -                            -          -\n"
            "step 3 had no gradient: all advantages are zero\n");
}

TEST(SampleText, AConversationCannotControlTheTerminal) {
  EXPECT_THAT(SampleConversation(
                  {.messages = {{1, "assistant", "a\x1b[2Jb"}}, .messages_problem = "cut off"}),
              testing::EndsWith("--- turn 2, assistant\na?[2Jb\n--- cut off\n"));
}

TEST(SampleText, TheStatusAndTheProgressLineCountStepsWithoutAGradient) {
  RunStatus status;
  EXPECT_THAT(Summary(status), testing::Not(testing::HasSubstr("gradient")));
  status.steps_without_gradient = {.count = 2, .last_step = 7, .why = "all advantages are zero"};
  for (const std::string& text : {Summary(status), ProgressLine().Text(status, TimePoint{}, 200)})
    EXPECT_THAT(text, testing::HasSubstr("no gradient in 2 steps, last in step 7: all advantages"));
}

}  // namespace
}  // namespace warpsmith
