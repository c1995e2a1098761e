#include "learner/core/imitation.h"

#include <gmock/gmock.h>

#include "common/model/episodes/agent_steps.h"

namespace warpsmith {
namespace {

Generation Reply(GenerationStop stop = GenerationStop::kDone) {
  return {.ids = {1}, .log_probs = {-1}, .mask = {1}, .stop = stop};
}
Judged CorrectAt(double speedup) { return {{.outcome = Correct{.speedup = speedup}}, speedup}; }
Judged Wrong() { return {{.outcome = WrongOutput{}}, -0.5}; }

std::vector<size_t> Kept(const Steps& steps, double min_reward = 0) {
  const std::vector<Trajectory> batch = {{.steps = steps}};
  const std::vector<TurnCredit> credit = ChooseImitated({.min_reward = min_reward}, batch).at(0);
  std::vector<size_t> kept;
  for (size_t t = 0; t < credit.size(); ++t)
    if (credit[t].trainable) kept.push_back(t);
  return kept;
}

TEST(ChooseImitated, KeepsRepairsAndImprovementsButNoRepetition) {
  const Steps steps = {Reply(), Wrong(), Reply(), CorrectAt(1),   Reply(), CorrectAt(1.05),
                       Reply(), Wrong(), Reply(), CorrectAt(0.5), Reply(), CorrectAt(2)};
  EXPECT_THAT(Kept(steps), testing::ElementsAre(1, 5));
  EXPECT_THAT(Kept(steps, 1.5), testing::ElementsAre(5));
  EXPECT_THAT(Kept(steps, -1), testing::ElementsAre(1, 5)) << "a wrong kernel is never imitated";
}

TEST(ChooseImitated, KeepsOnlyTheWorkingToolCallsOfAKeptTurn) {
  EXPECT_THAT(Kept({Reply(), ToolCall{}, Reply(), Wrong(), Reply(), ToolCall{.failed = true},
                    Reply(), ToolCall{}, Reply(), CorrectAt(1)}),
              testing::ElementsAre(3, 4));
}

TEST(ChooseImitated, TakesADemonstrationButNoReplyThatWasCutOff) {
  EXPECT_THAT(Kept({Generation{.demonstration = true}, CorrectAt(1), Reply(GenerationStop::kLength),
                    CorrectAt(2)}),
              testing::ElementsAre(0));
}

TEST(ChooseImitated, KeepsAnAgentsCompleteRepliesEvenIfItsLastOneWasCutOff) {
  EXPECT_THAT(Kept({Reply(GenerationStop::kLength), ToolCall{}, Reply(), ToolCall{},
                    Reply(GenerationStop::kLength), ToolCall{}, AgentAction(Candidate{"kernel"}),
                    CorrectAt(1)}),
              testing::ElementsAre(1));
}

}  // namespace
}  // namespace warpsmith
