#include "learner/core/token_samples.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

using ::testing::ElementsAre;

Generation Sampled(uint32_t shared, std::vector<int32_t> prompt, int32_t id, uint64_t step) {
  return {.prompt = std::move(prompt),
          .prompt_shared = shared,
          .ids = {id},
          .log_probs = {-1},
          .mask = {1},
          .versions = {{0, {1, step}}}};
}

Judged Scored(double reward) { return {.evaluation = {.outcome = Correct{}}, .reward = reward}; }

TEST(TokenSamples, RestoresPromptsAlsoAfterATurnWithoutCredit) {
  const std::vector<Trajectory> batch = {
      {.steps = {Sampled(0, {1, 2}, 3, 6), Scored(1), Sampled(3, {4}, 5, 7), Scored(2)}},
      {.steps = {Sampled(0, {1, 2}, 8, 6), Scored(1), Sampled(1, {9}, 5, 6), Scored(0)}}};
  const auto samples = TokenSamples({.advantage = "trloo_discounted", .discount = 0}, batch);
  ASSERT_TRUE(samples);
  ASSERT_EQ(samples->size(), 2U) << "the first turns have equal rewards";
  EXPECT_THAT(samples->at(0).prompt, ElementsAre(1, 2, 3, 4));
  EXPECT_THAT(samples->at(1).prompt, ElementsAre(1, 9));
  EXPECT_EQ(samples->at(0).advantage, 2);
  EXPECT_TRUE(samples->at(0).fresh);
  EXPECT_FALSE(samples->at(1).fresh);
  EXPECT_EQ(MeanReplyTokens(batch), 1);
}

TEST(TokenSamples, LeavesOutAGenerationWhosePromptIsUnknown) {
  const std::vector<Trajectory> batch = {{.steps = {Sampled(0, {}, 3, 0), Scored(1)}},
                                         {.steps = {Sampled(5, {1}, 3, 0), Scored(2)}},
                                         {.steps = {Sampled(0, {1}, 3, 0), Scored(4)}}};
  const auto samples = TokenSamples({.advantage = "trloo_discounted"}, batch);
  ASSERT_TRUE(samples);
  ASSERT_EQ(samples->size(), 1U);
  EXPECT_NEAR(samples->at(0).advantage, 2.5, 1e-12);
}

TEST(TokenSamples, GivesTheCriticWholeEpisodesWithoutMaskedOrOverlongOnes) {
  const Judged masked{.evaluation = {.outcome = Infrastructure{}}};
  const std::vector<Trajectory> batch = {
      {.steps = {Sampled(0, {1}, 3, 0), Scored(1), Sampled(2, {4}, 5, 0), masked}},
      {.steps = {Sampled(0, {1}, 3, 0), Scored(1), Sampled(2, {4, 4, 4, 4}, 5, 0), Scored(1)}},
      {.steps = {Sampled(0, {1}, 3, 0), ToolCall{}, Sampled(2, {4}, 5, 0), Scored(1),
                 Sampled(0, {2}, 5, 0), Scored(2)}}};
  const auto samples = TokenSamples({.discount = 0.5, .objective = Objective::kPpo}, batch, 6);
  ASSERT_TRUE(samples);
  std::vector<std::pair<double, double>> transitions;
  for (const TokenSample& sample : *samples)
    transitions.emplace_back(sample.transition.reward, sample.transition.discount);
  EXPECT_THAT(transitions,
              ElementsAre(std::pair(0.0, 1.0), std::pair(1.0, 0.5), std::pair(2.0, 0.0)));
}

TEST(TokenSamples, RestoresTheTextsOfADemonstration) {
  const Generation first{.system = "rules", .user = "task", .demonstration = true};
  const Generation repair{.user = "task and verdict", .demonstration = true};
  const Judged wrong{.evaluation = {.outcome = WrongOutput{}}};
  const std::vector<Trajectory> batch = {{.steps = {first, wrong, repair, Scored(1)}}};
  const auto samples = TokenSamples({.objective = Objective::kSupervised}, batch);
  ASSERT_TRUE(samples);
  ASSERT_EQ(samples->size(), 1U);
  EXPECT_EQ(samples->at(0).system, "rules");
  EXPECT_EQ(samples->at(0).user, "task and verdict");
}

}  // namespace
}  // namespace warpsmith
