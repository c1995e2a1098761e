#include "common/model/runs/trained_episodes.h"

#include <gmock/gmock.h>

#include "common/model/episodes/agent_steps.h"

namespace warpsmith {
namespace {

CheckpointDurable StepWithTurns(std::vector<TrainedTurn> turns) {
  return {.consumed = {{.publish_seq = 0, .fate = Fate::kTrained}},
          .trained = {{.turns = std::move(turns)}}};
}

TEST(TrainedEpisodes, TurnsAreNumberedAmongAllGenerationsAndMaskedOnesHaveNoReward) {
  const Generation call{.next = ToolRequest{}};
  const Trajectory agent{
      .id = {.group = GroupId(7), .episode = 2},
      .steps = {call, AgentAction(ToolRequest{}), call, AgentAction(Candidate{}),
                Judged{.evaluation = {.outcome = Correct{}}, .reward = 1.5}, Generation{},
                Judged{.evaluation = {.outcome = Infrastructure{}}}}};
  const TrainedEpisode expected{.group = GroupId(7),
                                .episode = 2,
                                .turns = {{.turn = 0, .use = TurnUse::kNoAdvantage},
                                          {.turn = 2, .use = TurnUse::kNoAdvantage, .reward = 1.5},
                                          {.turn = 4, .use = TurnUse::kNoAdvantage}}};
  EXPECT_EQ(BlankTrainedEpisodes({&agent, 1}), std::vector{expected});
}

TEST(TrainedEpisodes, AStepWithoutAGradientHasItsReason) {
  const CheckpointDurable discarded{
      .consumed = {{0, Fate::kStale}, {1, Fate::kStale}, {2, Fate::kDropped}}};
  EXPECT_EQ(WhyNoGradient(discarded, Objective::kRl),
            "all episodes were discarded (2 stale, 1 dropped)");
  const TrainedTurn zero{.use = TurnUse::kTrained}, none{.use = TurnUse::kNoAdvantage};
  EXPECT_EQ(WhyNoGradient(StepWithTurns({zero, none}), Objective::kRl), "all advantages are zero");
  EXPECT_THAT(WhyNoGradient(StepWithTurns({none}), Objective::kRl),
              testing::HasSubstr("rewards are equal"));
  EXPECT_THAT(WhyNoGradient(StepWithTurns({none}), Objective::kRejection),
              testing::HasSubstr("imitate"));
  EXPECT_THAT(WhyNoGradient(StepWithTurns({{.use = TurnUse::kTooLong, .advantage = 1},
                                           {.use = TurnUse::kRejected, .advantage = -1}}),
                            Objective::kRl),
              testing::HasSubstr("1 too long, 1 rejected"));
}

TEST(TrainedEpisodes, OneAdvantageOrACriticGivesAGradient) {
  const TrainedTurn zero{.use = TurnUse::kTrained};
  EXPECT_EQ(WhyNoGradient(StepWithTurns({zero, {.use = TurnUse::kTrained, .advantage = -0.5}}),
                          Objective::kRl),
            "");
  EXPECT_EQ(WhyNoGradient(StepWithTurns({zero}), Objective::kPpo), "");
  EXPECT_EQ(WhyNoGradient({}, Objective::kSupervised), "");
}

}  // namespace
}  // namespace warpsmith
