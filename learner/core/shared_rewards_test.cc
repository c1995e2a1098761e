#include "learner/core/shared_rewards.h"

#include <gmock/gmock.h>

#include "common/model/episodes/agent_steps.h"
#include "common/model/rewards/episode_reward.h"
#include "tests/support/steps.h"

namespace warpsmith {
namespace {

Trajectory Submitting(const char* source, double reward, Outcome outcome = Correct{}) {
  Trajectory episode;
  AddTurn(episode, {.next = Candidate{source}}, std::move(outcome), reward);
  return episode;
}

std::vector<double> RewardsAfterSharing(std::vector<Trajectory> batch) {
  ShareRewardsInBatch(batch);
  std::vector<double> rewards;
  for (const Trajectory& episode : batch)
    for (const TurnScore& turn : ScoresOfEpisode(episode)) rewards.push_back(turn.reward);
  return rewards;
}

TEST(SharedRewards, AreTheMeanOfAKernelsTurnsInOneGroup) {
  Trajectory second_try = Submitting("b();", 7);
  AddTurn(second_try, {.next = Candidate{"a( );  // again"}}, Correct{}, 2);
  Trajectory of_other_group = Submitting("a();", 9);
  of_other_group.id.group = GroupId(1);
  EXPECT_THAT(RewardsAfterSharing({Submitting("a();", 1), second_try, of_other_group}),
              testing::ElementsAre(1.5, 7, 1.5, 9));
}

TEST(SharedRewards, LeaveFailuresCheatsAndTurnsWithoutSourceAlone) {
  Trajectory cheat = Submitting("a();", -1);
  JudgedOf(cheat).cheated_in_call = true;
  EXPECT_THAT(RewardsAfterSharing(
                  {Submitting("a();", 1), cheat, Submitting("a();", -0.5, WrongOutput{}),
                   Submitting("a();", 0, Infrastructure{}), Submitting("", 2), Submitting("", 3)}),
              testing::ElementsAre(1, -1, -0.5, 0, 2, 3));
}

TEST(SharedRewards, KeepEqualRewardsExactly) {
  EXPECT_THAT(RewardsAfterSharing(std::vector(3, Submitting("a();", 0.1))), testing::Each(0.1));
}

TEST(SharedRewards, FindTheKernelOfAnAgentsAnswer) {
  const auto answering = [](double reward) {
    Trajectory episode{.steps = {Generation{.next = ToolRequest{}}, ToolCall{}}};
    AddTurn(episode, AgentAction(Candidate{"a();"}), Correct{}, reward);
    return episode;
  };
  EXPECT_THAT(RewardsAfterSharing({answering(1), answering(2)}), testing::Each(1.5));
}

}  // namespace
}  // namespace warpsmith
