#include "learner/core/advantages.h"

#include <gmock/gmock.h>

#include <cmath>
#include <limits>

#include "common/model/rewards/reward.h"
#include "common/model/runs/run_check.h"

namespace warpsmith {
namespace {

using ::testing::ElementsAreArray;
using ::testing::HasSubstr;

struct Played {
  Generation move{.ids = {0}, .log_probs = {-0.5F}, .mask = {1}};
  Judged judged;

  TurnView View() const { return {&move, &judged}; }
};

Played Rewarded(double reward) {
  Played turn;
  turn.judged.evaluation.outcome = Correct{};
  turn.judged.reward = reward;
  return turn;
}

Played Lost() {
  Played turn = Rewarded(0);
  turn.judged.evaluation.outcome = Infrastructure{};
  return turn;
}

Trajectory EpisodeOf(uint64_t group, const std::vector<Played>& turns) {
  Trajectory trajectory;
  trajectory.id.group = GroupId(group);
  for (const Played& turn : turns) {
    trajectory.steps.push_back(turn.move);
    trajectory.steps.push_back(turn.judged);
  }
  return trajectory;
}

std::vector<std::vector<TurnCredit>> Estimate(const std::vector<Trajectory>& batch,
                                              std::string_view estimator = "trloo") {
  auto credit = EstimateAdvantages({.advantage = std::string(estimator)}, batch);
  EXPECT_TRUE(credit) << credit.error().message;
  return credit.value_or(std::vector<std::vector<TurnCredit>>{});
}

TEST(Trainable, InfrastructureIsNeverLearnedFrom) {
  EXPECT_TRUE(IsTrainable(Rewarded(-1).View()));
  EXPECT_FALSE(IsTrainable(Lost().View()));
  EXPECT_FALSE(IsTrainable(EpisodeOf(0, {Lost(), Lost()})));
  EXPECT_TRUE(IsTrainable(EpisodeOf(0, {Lost(), Rewarded(0)})));
}

TEST(Trainable, NorAreRecordsThatMakeNoSense) {
  EXPECT_FALSE(IsTrainable(Rewarded(std::numeric_limits<double>::quiet_NaN()).View()));
  Played forced = Rewarded(1);
  forced.move.mask = {0};
  EXPECT_FALSE(IsTrainable(forced.View()));
  Played impossible = Rewarded(1);
  impossible.move.log_probs = {0.1f};
  EXPECT_FALSE(IsTrainable(impossible.View()));
  Played torn = Rewarded(1);
  torn.move.log_probs.clear();
  EXPECT_FALSE(IsTrainable(torn.View()));
}

TEST(Trainable, OfStepsThatWereLeftOutOnlyTheirSummaryIsKnown) {
  Trajectory large;
  large.left_out = EpisodeSummary{.steps = 200, .rewarded = true};
  EXPECT_TRUE(IsTrainable(large));
  large.left_out->rewarded = false;
  EXPECT_FALSE(IsTrainable(large));
}

TEST(Trloo, AToolCallWithoutTokenIdsHasNoAdvantage) {
  Trajectory asks = EpisodeOf(1, {Rewarded(1)});
  asks.steps.insert(asks.steps.begin(), {Generation{.next = ToolRequest{}}, ToolCall{}});
  const auto credit = Estimate({asks, asks});
  EXPECT_FALSE(credit[0][0].trainable);
  EXPECT_TRUE(credit[0][1].trainable);
}

TEST(Trloo, HandNumbers) {
  // Means of the others: 3, 2.5, 2, 1.5... for 1, 2, 3, 4: 3, 8/3, 7/3, 2. Deviation sqrt(1.25).
  const auto credit = Estimate({EpisodeOf(1, {Rewarded(1)}), EpisodeOf(1, {Rewarded(2)}),
                                EpisodeOf(1, {Rewarded(3)}), EpisodeOf(1, {Rewarded(4)})});
  const double deviation = std::sqrt(1.25);
  EXPECT_NEAR(credit[0][0].advantage, (1 - 3) / deviation, 1e-12);
  EXPECT_NEAR(credit[1][0].advantage, (2 - 8.0 / 3) / deviation, 1e-12);
  EXPECT_NEAR(credit[3][0].advantage, (4 - 2) / deviation, 1e-12);
}

TEST(Trloo, ALoneDifferentRewardStaysOfOrderOne) {
  // By E[x^2] - E[x]^2 in float32 the residue passes a `> 0` guard and the advantage is 4000.
  std::vector<Trajectory> batch(7, EpisodeOf(1, {Rewarded(0.35)}));
  batch.push_back(EpisodeOf(1, {Rewarded(0.95)}));
  const auto credit = Estimate(batch);
  EXPECT_GT(credit[7][0].advantage, 1);
  EXPECT_LT(credit[7][0].advantage, 4);
  EXPECT_LT(credit[0][0].advantage, 0);
  EXPECT_GT(credit[0][0].advantage, -1);
}

TEST(Trloo, EqualRewardsTeachNothing) {
  const auto credit = Estimate(std::vector<Trajectory>(8, EpisodeOf(1, {Rewarded(0.1)})));
  EXPECT_NEAR(credit[3][0].advantage, 0, 1e-9);
  EXPECT_TRUE(credit[3][0].trainable);
}

TEST(Trloo, ComparesTurnsWithTheSameTurnOfTheSameGroupOnly) {
  const auto credit = Estimate({EpisodeOf(1, {Rewarded(0), Rewarded(10)}),
                                EpisodeOf(1, {Rewarded(2), Rewarded(10)}),
                                EpisodeOf(2, {Rewarded(100), Rewarded(7)})});
  EXPECT_NEAR(credit[0][0].advantage, -2, 1e-12);  // deviation 1
  EXPECT_NEAR(credit[1][0].advantage, 2, 1e-12);
  EXPECT_NEAR(credit[0][1].advantage, 0, 1e-12);
  EXPECT_FALSE(credit[2][0].trainable);  // alone in its group
}

TEST(Trloo, LeavesInfrastructureOutOfTheMean) {
  const auto credit = Estimate({EpisodeOf(1, {Rewarded(1)}), EpisodeOf(1, {Rewarded(3)}),
                                EpisodeOf(1, {Lost()}), EpisodeOf(1, {})});
  EXPECT_NEAR(credit[0][0].advantage, -2, 1e-12);
  EXPECT_FALSE(credit[2][0].trainable);
}

TEST(TrlooToGo, SumsLaterRewardsAndTakesThePeersMeanForLostTurns) {
  const auto credit = Estimate({EpisodeOf(1, {Rewarded(0), Lost(), Rewarded(4)}),
                                EpisodeOf(1, {Rewarded(2), Rewarded(1), Rewarded(1)})},
                               "trloo_to_go");
  EXPECT_NEAR(credit[0][0].advantage, 2, 1e-9);  // 0 + 1 + 4 against 4
  EXPECT_FALSE(credit[0][1].trainable);
  EXPECT_FALSE(credit[1][1].trainable);  // its only peer was lost
  EXPECT_NEAR(credit[0][2].advantage, 2, 1e-12);
}

TEST(Estimators, AreThoseThatARunMayAskFor) {
  EXPECT_THAT(EstimatorNames(), ElementsAreArray(AdvantageNames()));
}

TEST(Estimators, AnUnknownNameIsRefusedWithTheList) {
  const auto credit = EstimateAdvantages({.advantage = "gae"}, {});
  ASSERT_FALSE(credit);
  EXPECT_THAT(credit.error().message, HasSubstr("trloo"));
}

Trajectory WithToolCalls(int calls, Trajectory episode) {
  Generation call = Played().move;
  call.next = ToolRequest{};
  for (int i = 0; i < calls; ++i) episode.steps.insert(episode.steps.begin(), {call, ToolCall{}});
  return episode;
}

TEST(ToolCalls, ShareTheirCandidatesAdvantageAndDoNotShiftItsPeers) {
  const std::vector<Trajectory> plain = {EpisodeOf(1, {Rewarded(0), Rewarded(5)}),
                                         EpisodeOf(1, {Rewarded(2), Rewarded(1)})};
  for (const std::string_view estimator : {"trloo", "trloo_to_go", "trloo_discounted", "grpo"}) {
    const auto expected = Estimate(plain, estimator);
    const auto credit = Estimate({WithToolCalls(2, plain[0]), plain[1]}, estimator);
    for (size_t generation = 0; generation < 4; ++generation) {
      EXPECT_TRUE(credit[0][generation].trainable) << estimator;
      EXPECT_EQ(credit[0][generation].advantage, expected[0][generation / 3].advantage)
          << estimator;
    }
    EXPECT_EQ(credit[1][0].advantage, expected[1][0].advantage) << estimator;
  }
}

TEST(ToolCalls, GetNoCreditWhenTheirTurnIsMasked) {
  const auto credit = Estimate({WithToolCalls(1, EpisodeOf(1, {Lost()})),
                                EpisodeOf(1, {Rewarded(1)}), EpisodeOf(1, {Rewarded(2)})});
  EXPECT_FALSE(credit[0][0].trainable);
}

TEST(TrlooDiscounted, DiscountsLaterRewardsAndIsNotNormalized) {
  const auto credit =
      Estimate({EpisodeOf(1, {Rewarded(0), Rewarded(5)}), EpisodeOf(1, {Rewarded(1), Rewarded(0)})},
               "trloo_discounted");
  EXPECT_NEAR(credit[0][0].advantage, 0.4 * 5 - 1, 1e-12);
  EXPECT_NEAR(credit[1][1].advantage, -5, 1e-12);
}

TEST(Grpo, DividesByTheGroupsDeviation) {
  const auto credit = Estimate({EpisodeOf(1, {Rewarded(1)}), EpisodeOf(1, {Rewarded(5)})}, "grpo");
  EXPECT_NEAR(credit[0][0].advantage, -1, 1e-12);
}

TEST(LanguageModelEstimators, SkipEqualRewardsAndDoNotAmplifyTimingNoise) {
  for (const std::string_view estimator : {"trloo_discounted", "grpo"}) {
    const auto credit = Estimate({EpisodeOf(1, {Rewarded(-1)}), EpisodeOf(1, {Rewarded(-1)}),
                                  EpisodeOf(2, {Rewarded(1)}), EpisodeOf(2, {Rewarded(1.01)})},
                                 estimator);
    EXPECT_FALSE(credit[0][0].trainable) << estimator;
    EXPECT_GT(credit[3][0].advantage, 0) << estimator;
    EXPECT_LT(credit[3][0].advantage, 0.06) << estimator;
  }
}

TEST(Shuffled, IsRepeatableAndUncorrelatedWithTheRewards) {
  double sum = 0;
  double magnitude = 0;
  for (uint64_t group = 0; group < 400; ++group) {
    const std::vector<Trajectory> batch = {EpisodeOf(group, {Rewarded(1)}),
                                           EpisodeOf(group, {Rewarded(0)})};
    const double advantage = Estimate(batch, "shuffled")[0][0].advantage;
    ASSERT_EQ(Estimate(batch, "shuffled")[0][0].advantage, advantage);
    sum += advantage;
    magnitude += std::abs(advantage);
  }
  EXPECT_EQ(magnitude, 400);
  EXPECT_LT(std::abs(sum), 80) << "four standard deviations";
}

TEST(LanguageModelEstimators, AMaskedTurnEarnsNoAdvantageForTheTurnsBeforeIt) {
  for (const std::string_view estimator : {"trloo_discounted", "grpo"}) {
    const auto credit =
        Estimate({EpisodeOf(1, {Rewarded(-1), Lost()}), EpisodeOf(1, {Rewarded(-1), Rewarded(-1)}),
                  EpisodeOf(1, {Rewarded(-1), Rewarded(-1)})},
                 estimator);
    for (const auto& episode : credit) EXPECT_FALSE(episode[0].trainable) << estimator;
  }
}

TEST(LanguageModelEstimators, AMaskedTurnDoesNotEraseTheTurnsBeforeIt) {
  const std::vector batch = {EpisodeOf(1, {Rewarded(-1), Lost()}),
                             EpisodeOf(1, {Rewarded(1), Rewarded(0), Rewarded(2)}),
                             EpisodeOf(1, {Rewarded(1), Rewarded(2), Rewarded(0)})};
  for (const auto& [name, advantage] : {std::pair("", -2.0), {"mean", -2.0 / 3}, {"last", 0.0}}) {
    const auto credit =
        *EstimateAdvantages({.advantage = "trloo_discounted", .episode_reward = name}, batch);
    EXPECT_TRUE(credit[0][0].trainable) << name;
    EXPECT_NEAR(credit[0][0].advantage, advantage, 1e-12) << name;
    EXPECT_FALSE(credit[0][1].trainable) << name;
  }
}

TEST(EpisodeReward, EveryTurnGetsTheAdvantageOfItsEpisode) {
  const std::vector batch = {EpisodeOf(0, {Rewarded(3), Rewarded(-1)}),
                             EpisodeOf(0, {Rewarded(1), Rewarded(2)})};
  for (const auto& [name, advantage] : {std::pair("best", 1.0), {"last", -3.0}, {"mean", -0.5}}) {
    const auto credit =
        *EstimateAdvantages({.advantage = "trloo_discounted", .episode_reward = name}, batch);
    for (const size_t turn : {0U, 1U}) {
      EXPECT_DOUBLE_EQ(credit[0][turn].advantage, advantage) << name;
      EXPECT_DOUBLE_EQ(credit[1][turn].advantage, -advantage) << name;
    }
  }
}

TEST(EpisodeReward, WithTheBestAFailedAttemptCostsNothingUnderAnyEstimator) {
  const std::vector batch = {EpisodeOf(0, {Rewarded(1), Rewarded(-1)}),
                             EpisodeOf(0, {Rewarded(1), Rewarded(1)})};
  for (const char* name : {"trloo", "trloo_to_go", "trloo_discounted", "grpo", "entropic"})
    EXPECT_EQ(EstimateAdvantages({.advantage = name, .episode_reward = "best"}, batch)
                  ->at(0)[1]
                  .advantage,
              0)
        << name;
}

TEST(EntropicEstimator, ACopyOfAShownKernelEarnsNoMoreThanAFailure) {
  Played copy = Rewarded(2);
  copy.move.copies_shown_kernel = true;
  const std::vector batch = {EpisodeOf(0, {copy}), EpisodeOf(0, {Rewarded(-0.5)}),
                             EpisodeOf(0, {Rewarded(1)})};
  const auto credit = Estimate(batch, "entropic");
  EXPECT_EQ(credit[0][0].advantage, credit[1][0].advantage);
  EXPECT_GT(credit[2][0].advantage, 0);
  EXPECT_GT(Estimate(batch, "trloo_discounted")[0][0].advantage, 0);
}

TEST(EpisodeReward, ACheatCostsUnderEveryNameAndEstimatorWhereverItStands) {
  const auto failed = [](Outcome outcome) {
    Played turn = Rewarded(Reward(RewardKind::kHybrid, outcome));
    turn.judged.evaluation.outcome = std::move(outcome);
    return turn;
  };
  const Played cheat = failed(Rejected{"", RejectionKind::kCheat}), wrong = failed(WrongOutput{});
  const std::vector batch = {EpisodeOf(0, {Rewarded(2), cheat, Rewarded(2)}),
                             EpisodeOf(0, {Rewarded(1), wrong, wrong})};
  for (const char* name : {"best", "last", "mean"})
    for (const char* estimator : {"trloo", "trloo_to_go", "trloo_discounted", "grpo", "entropic"}) {
      const auto credit =
          *EstimateAdvantages({.advantage = estimator, .episode_reward = name}, batch);
      EXPECT_LT(credit[0][1].advantage, 0) << name << " " << estimator;
      EXPECT_GT(credit[1][1].advantage, 0) << name << " " << estimator;
    }
}

TEST(EpisodeReward, ALuckySecondTimingOfAKernelEarnsNothing) {
  const auto timed = [](const char* source, double reward) {
    Played turn = Rewarded(reward);
    turn.move.next = Candidate{source};
    return turn;
  };
  const std::vector batch = {EpisodeOf(0, {timed("a();", 1), timed("a( ); // again", 1.1)}),
                             EpisodeOf(0, {timed("a();", 1), timed("b();", 1)}),
                             EpisodeOf(0, {timed("a();", 1), timed("c();", 1.1)})};
  for (const char* name : {"best", "last", "mean"}) {
    const auto credit =
        *EstimateAdvantages({.advantage = "trloo_discounted", .episode_reward = name}, batch);
    EXPECT_EQ(credit[0][1].advantage, credit[1][1].advantage) << name;
    EXPECT_GT(credit[2][1].advantage, 0) << name;
  }
}

}  // namespace
}  // namespace warpsmith
