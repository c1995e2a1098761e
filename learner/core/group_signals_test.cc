#include "learner/core/group_signals.h"

#include <gmock/gmock.h>

#include <array>

#include "common/base/random.h"
#include "common/model/rewards/episode_reward.h"
#include "learner/core/advantages.h"
#include "learner/core/batch_report.h"
#include "learner/core/shared_rewards.h"
#include "tests/support/steps.h"

namespace warpsmith {
namespace {

void AddSampledTurn(Trajectory& episode, const char* source, Outcome outcome, double reward) {
  AddTurn(episode, {.ids = {0}, .log_probs = {-0.5F}, .mask = {1}, .next = Candidate{source}},
          std::move(outcome), reward);
}

Trajectory WithStepsLeftOut(const Trajectory& episode) {
  return {.id = episode.id,
          .left_out = Summarize(episode),
          .left_out_scores = ScoresOfEpisode(episode)};
}

bool JudgePair(GroupSignals& signals, const Algorithm& algorithm, const Trajectory& first,
               const Trajectory& second) {
  return signals.Judge(algorithm, std::array{&first, &second});
}

bool StepFindsAdvantage(const Algorithm& algorithm, std::vector<Trajectory> batch) {
  ShareRewardsInBatch(batch);
  const auto credit = EstimateAdvantages(algorithm, batch).value();
  for (const std::vector<TurnCredit>& episode : credit)
    for (const TurnCredit& turn : episode)
      if (turn.advantage != 0) return true;
  return false;
}

Trajectory RandomEpisode(Random& random) {
  Trajectory episode;
  for (uint64_t turns = 1 + random.Below(3); turns > 0; --turns) {
    if (random.Chance(0.1))
      AddSampledTurn(episode, "a();", WrongOutput{}, -0.5);
    else
      AddSampledTurn(episode, random.Chance(0.9) ? "a();" : "b();", Correct{}, random.Uniform());
    MoveOf(episode, (episode.steps.size() / 2) - 1).copies_shown_kernel = random.Chance(0.1);
  }
  if (random.Chance(0.1)) AddSampledTurn(episode, "a();", Infrastructure{}, 0);
  return episode;
}

TEST(GroupSignals, TimingNoiseOfOneKernelIsNoGradientUnderAnyEstimator) {
  std::vector<Trajectory> group(2);
  for (const double reward : {1.01, 0.97}) AddSampledTurn(group[0], "a();", Correct{}, reward);
  for (const double reward : {1.03, 1.0}) AddSampledTurn(group[1], "a ();", Correct{}, reward);
  GroupSignals signals;
  for (const std::string_view name : EstimatorNames())
    for (const char* episode_reward : {"", "best", "last", "mean"}) {
      const Algorithm algorithm{.advantage = std::string(name), .episode_reward = episode_reward};
      EXPECT_FALSE(StepFindsAdvantage(algorithm, group)) << name << " " << episode_reward;
      EXPECT_FALSE(JudgePair(signals, algorithm, group[0], group[1]));
    }
}

TEST(GroupSignals, AgreeWithTheStepEvenIfStepsAreLeftOut) {
  Random random(1);
  GroupSignals signals;
  for (const char* name : {"trloo", "trloo_to_go", "trloo_discounted", "grpo", "entropic"})
    for (const char* episode_reward : {"", "best", "last", "mean"}) {
      const Algorithm algorithm{.advantage = name, .episode_reward = episode_reward};
      int with_gradient = 0;
      for (int i = 0; i < 100; ++i) {
        const std::vector group = {RandomEpisode(random), RandomEpisode(random)};
        const bool expected = StepFindsAdvantage(algorithm, group);
        ASSERT_EQ(JudgePair(signals, algorithm, group[0], WithStepsLeftOut(group[1])), expected)
            << name << " " << episode_reward;
        with_gradient += expected ? 1 : 0;
      }
      EXPECT_THAT(with_gradient, testing::AllOf(testing::Gt(5), testing::Lt(95)));
    }
  EXPECT_EQ(signals.count(), 2000U);
  EXPECT_EQ(signals.latest().size(), GroupSignals::kKept);
}

TEST(GroupSignals, AGroupWithUnknownScoresIsKeptAndNotReported) {
  Trajectory known;
  AddSampledTurn(known, "a();", Correct{}, 1);
  GroupSignals signals;
  EXPECT_TRUE(JudgePair(signals, {}, known, {.left_out = Summarize(known)}));
  EXPECT_THAT(signals.latest(), testing::IsEmpty());
}

TEST(BatchReport, HasTheMeanAndTheLargestAge) {
  std::vector<Trajectory> batch;
  for (const uint64_t step : {7, 3, 5})
    AddTurn(batch.emplace_back(),
            {.ids = {0}, .versions = {{0, {1, step}}}, .next = Candidate{"a();"}}, Correct{}, 1);
  const StepReport report = ReportOfBatch(batch, 8);
  EXPECT_EQ(report.mean_staleness, 3);
  EXPECT_EQ(report.max_staleness, 5);
}

TEST(BatchReport, CanIncludeTheTurnsOfReplacedGroups) {
  std::vector<Trajectory> batch(1);
  AddSampledTurn(batch[0], "a();", Correct{.speedup = 2}, 1);
  StepReport report = ReportOfBatch(batch, 0);
  EXPECT_EQ(report.pass_rate, 1);
  const DroppedEpisode dropped{.turns = {{.reward = -0.5}, {.masked = true}}};
  IncludeDroppedTurns(batch, {&dropped, 1}, report);
  EXPECT_EQ(report.mean_reward, 0.25);
  EXPECT_EQ(report.pass_rate, 0.5);
  EXPECT_EQ(report.mean_speedup, 2);
  EXPECT_EQ(report.episodes, 1);
}

}  // namespace
}  // namespace warpsmith
