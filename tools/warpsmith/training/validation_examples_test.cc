#include "tools/warpsmith/training/validation_examples.h"

#include <gmock/gmock.h>

#include <string>
#include <vector>

namespace warpsmith {
namespace {

using RoundSamples = std::vector<ValidationSample>;

ValidationSample TimedSample(const std::string& task, double speedup) {
  return {.task = TaskId(task), .outcome = "correct", .speedup = speedup};
}

ValidationSample UntimedSample(const std::string& task, const std::string& outcome) {
  return {.task = TaskId(task), .outcome = outcome};
}

std::vector<std::string> RulesAndTasks(const RoundSamples& before, const RoundSamples& after) {
  std::vector<std::string> found;
  const ValidationExamples chosen = ChooseValidationExamples(before, after);
  for (const ValidationExample& example : chosen.examples)
    found.push_back(std::string(example.rule) + " " + example.after.sample.task.value());
  return found;
}

TEST(ValidationExamples, RanksTasksByGainAndNotBySpeedup) {
  const RoundSamples before = {TimedSample("a", 10), TimedSample("b", 0.1), TimedSample("c", 1),
                               TimedSample("d", 1)};
  const RoundSamples after = {TimedSample("d", 2), TimedSample("c", 1.5), TimedSample("b", 0.5),
                              TimedSample("a", 9)};
  EXPECT_THAT(RulesAndTasks(before, after), testing::ElementsAre("median c", "worst a", "best b"));
  EXPECT_EQ(ChooseValidationExamples(before, after).ranked_tasks, 4);
}

TEST(ValidationExamples, ShowsNoTaskTwice) {
  const RoundSamples before = {TimedSample("a", 1), TimedSample("b", 1)};
  EXPECT_THAT(RulesAndTasks(before, {}), testing::IsEmpty());
  EXPECT_THAT(RulesAndTasks(before, {TimedSample("b", 2)}), testing::ElementsAre("median b"));
  EXPECT_THAT(RulesAndTasks(before, before), testing::ElementsAre("worst a", "best b"));
}

TEST(ValidationExamples, ShowsTheMedianKernelOfATask) {
  const RoundSamples before = {TimedSample("a", 3), TimedSample("a", 1), TimedSample("a", 2)};
  const RoundSamples after = {UntimedSample("a", "infrastructure"), UntimedSample("a", "timeout"),
                              TimedSample("a", 9), TimedSample("a", 4)};
  const ValidationExamples chosen = ChooseValidationExamples(before, after);
  ASSERT_EQ(chosen.examples.size(), 1u);
  const ValidationExample& example = chosen.examples[0];
  EXPECT_EQ(example.before.sample.speedup, 2);
  EXPECT_EQ(example.after.sample.speedup, 4);
  EXPECT_EQ(example.after.index, 3u);
  EXPECT_EQ(example.after.correct, 2);
  EXPECT_EQ(example.after.evaluations, 3);
}

TEST(ValidationExamples, ShowsLostAndSolvedTasksButNoMaskedOne) {
  const RoundSamples before = {TimedSample("a", 1), TimedSample("b", 1), TimedSample("c", 1),
                               UntimedSample("d", "compile_error"), UntimedSample("e", "timeout")};
  const RoundSamples after = {UntimedSample("a", "infrastructure"),
                              UntimedSample("b", "wrong_output"), UntimedSample("c", "timeout"),
                              UntimedSample("d", "correct"), UntimedSample("e", "timeout")};
  EXPECT_THAT(RulesAndTasks(before, after), testing::ElementsAre("lost b", "solved d"));
  const ValidationExamples chosen = ChooseValidationExamples(before, after);
  EXPECT_EQ(chosen.ranked_tasks, 0);
  EXPECT_EQ(chosen.lost_tasks, 2);
  EXPECT_EQ(chosen.solved_tasks, 1);
}

}  // namespace
}  // namespace warpsmith
