#include "learner/core/token_samples.h"

#include <gmock/gmock.h>

#include "common/base/random.h"
#include "common/model/episodes/agent_steps.h"
#include "common/model/episodes/token_context.h"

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

std::vector<int32_t> PromptOf(const TokenSequence& sequence, size_t sample = 0) {
  std::vector<int32_t> ids = sequence.Ids();
  ids.resize(sequence.samples.at(sample).start);
  return ids;
}

// Returns an episode whose prompts mostly extend each other, and sometimes rewrite their history.
Trajectory RandomEpisode(Random& random, std::vector<Generation>& whole) {
  const auto draw = [&](double most) { return static_cast<size_t>(random.Uniform() * most); };
  Trajectory episode;
  TokenContext context;
  std::vector<int32_t> ids;
  for (size_t turns = 1 + draw(12); turns > 0; --turns) {
    if (draw(4) == 0) ids.resize(draw(static_cast<double>(ids.size())));
    for (size_t added = ids.empty() ? 1 : draw(4); added > 0; --added)
      ids.push_back(static_cast<int32_t>(draw(3)));
    Generation generation{.prompt = ids, .versions = {{0, {1, draw(3)}}}};
    for (size_t length = 1 + draw(3); length > 0; --length) {
      generation.ids.push_back(static_cast<int32_t>(draw(3)));
      generation.log_probs.push_back(-static_cast<float>(random.Uniform()));
      generation.mask.push_back(1);
    }
    ids.insert(ids.end(), generation.ids.begin(), generation.ids.end());
    whole.push_back(generation);
    context.Compress(generation);
    episode.steps.insert(episode.steps.end(), {generation, Scored(random.Uniform())});
  }
  return episode;
}

TEST(TokenSamples, EachMergedSampleKeepsItsPromptReplyVersionAndLogProbabilities) {
  Random random(47);
  for (int trial = 0; trial < 300; ++trial) {
    std::vector<Generation> whole;
    const std::vector<Trajectory> batch = {RandomEpisode(random, whole)};
    const auto sequences = TokenSequences({.objective = Objective::kPpo}, batch);
    ASSERT_TRUE(sequences);
    ASSERT_EQ(SampleCount(*sequences), whole.size());
    auto expected = whole.begin();
    std::vector<int32_t> previous = {-1};
    for (const TokenSequence& sequence : *sequences) {
      EXPECT_NE(std::ranges::mismatch(previous, PromptOf(sequence)).in1 - previous.begin(),
                std::ssize(previous))
          << "a prompt that extends the previous sequence must join it";
      previous = sequence.Ids();
      for (size_t i = 0; i < sequence.samples.size(); ++i, ++expected) {
        const TokenSample& sample = sequence.samples[i];
        EXPECT_EQ(PromptOf(sequence, i), expected->prompt);
        EXPECT_TRUE(std::ranges::equal(std::span(previous).subspan(sample.start, sample.length),
                                       expected->ids));
        EXPECT_TRUE(std::ranges::equal(sample.log_probs, expected->log_probs));
        EXPECT_EQ(sample.version, expected->versions[0].version.step);
      }
    }
  }
}

TEST(TokenSamples, MergesAcrossAnUntrainedTurnThatALaterPromptDrops) {
  const auto episode = [](double reward) -> Trajectory {
    return {.steps = {Sampled(0, {1}, 2, 0), Scored(reward), Sampled(2, {3}, 4, 0), Scored(1),
                      Sampled(3, {5}, 6, 0), Scored(2 * reward)}};
  };
  const std::vector<Trajectory> batch = {episode(3), episode(1)};
  const auto sequences = TokenSequences({.advantage = "trloo_discounted", .discount = 0}, batch);
  ASSERT_TRUE(sequences);
  ASSERT_EQ(sequences->size(), 2U);
  EXPECT_THAT(sequences->at(1).Ids(), ElementsAre(1, 2, 3, 5, 6));
  EXPECT_EQ(sequences->at(1).episode, 1U);
  ASSERT_EQ(sequences->at(1).samples.size(), 2U);
  EXPECT_EQ(sequences->at(1).samples[0].advantage, -2);
  EXPECT_EQ(sequences->at(1).samples[1].advantage, -4);
}

TEST(TokenSamples, AnAgentsCallsShareItsRewardAndMergeUntilItRewritesItsHistory) {
  const auto episode = [](double reward) {
    const auto call = [](uint32_t shared, int32_t prompt, int32_t id) {
      Generation sampled = Sampled(shared, {prompt}, id, 0);
      sampled.next = ToolRequest{std::string(kShellTool), "{}"};
      return sampled;
    };
    const auto action = [](uint32_t shared, NextMove next) {
      Generation made = AgentAction(std::move(next));
      made.prompt_shared = shared;
      return made;
    };
    return Trajectory{.steps = {call(0, 1, 2), ToolCall{}, action(2, ToolRequest{"measure", "{}"}),
                                ToolCall{}, call(2, 3, 4), ToolCall{}, call(1, 5, 6), ToolCall{},
                                action(3, Candidate{"kernel"}), Scored(reward)}};
  };
  const std::vector<Trajectory> batch = {episode(3), episode(1)};
  for (const Objective objective : {Algorithm().objective, Objective::kPpo}) {
    const auto sequences =
        TokenSequences({.advantage = "trloo_discounted", .objective = objective}, batch);
    ASSERT_TRUE(sequences);
    ASSERT_EQ(sequences->size(), 4U);
    EXPECT_THAT(sequences->at(0).Ids(), ElementsAre(1, 2, 3, 4));
    EXPECT_THAT(sequences->at(1).Ids(), ElementsAre(1, 5, 6));
    EXPECT_EQ(SampleCount(*sequences), 6U);
    if (objective == Objective::kPpo) continue;
    for (const TokenSequence& sequence : *sequences)
      for (const TokenSample& sample : sequence.samples)
        EXPECT_EQ(sample.advantage, sequence.episode == 0 ? 2 : -2);
  }
}

TEST(TokenSamples, RestoresPromptsAlsoAfterATurnWithoutCredit) {
  const std::vector<Trajectory> batch = {
      {.steps = {Sampled(0, {1, 2}, 3, 6), Scored(1), Sampled(3, {4}, 5, 7), Scored(2)}},
      {.steps = {Sampled(0, {1, 2}, 8, 6), Scored(1), Sampled(1, {9}, 5, 6), Scored(0)}}};
  const auto sequences = TokenSequences({.advantage = "trloo_discounted", .discount = 0}, batch);
  ASSERT_TRUE(sequences);
  ASSERT_EQ(SampleCount(*sequences), 2U) << "the first turns have equal rewards";
  EXPECT_THAT(PromptOf(sequences->at(0)), ElementsAre(1, 2, 3, 4));
  EXPECT_THAT(PromptOf(sequences->at(1)), ElementsAre(1, 9));
  EXPECT_EQ(sequences->at(0).samples[0].advantage, 2);
  EXPECT_TRUE(sequences->at(0).samples[0].fresh);
  EXPECT_FALSE(sequences->at(1).samples[0].fresh);
  EXPECT_EQ(FirstFresh(*sequences, 4).size(), 1U);
  EXPECT_EQ(MeanReplyTokens(batch), 1);
}

TEST(TokenSamples, AReplyThatSpansAnUpdateHasItsOldestVersionAndIsNeverFresh) {
  Generation mixed = Sampled(0, {1, 2}, 3, 6);
  mixed.ids = {3, 4};
  mixed.log_probs = {-1, -1};
  mixed.mask = {1, 1};
  mixed.versions.push_back({1, {1, 7}});
  std::vector<Trajectory> batch = {{.steps = {mixed, Scored(1)}},
                                   {.steps = {Sampled(0, {1, 2}, 8, 5), Scored(0)}}};
  const auto sequences_of_batch = [&] {
    return TokenSequences({.advantage = "trloo_discounted"}, batch).value();
  };
  const TokenSample sample = sequences_of_batch().at(0).samples.at(0);
  EXPECT_EQ(sample.version, 6U);
  EXPECT_FALSE(sample.fresh);
  EXPECT_EQ(FreshVersion(sequences_of_batch()), 5U);
  batch[1].steps[0] = mixed;
  EXPECT_EQ(FreshVersion(sequences_of_batch()), std::nullopt);
}

TEST(TokenSamples, TheCriticsTargetInEveryTurnIsTheEpisodeReward) {
  const std::vector<Trajectory> batch = {
      {.steps = {Sampled(0, {1}, 2, 0), Scored(3), Sampled(2, {3}, 4, 0), Scored(-1)}}};
  auto sequences = *TokenSequences({.objective = Objective::kPpo, .episode_reward = "best"}, batch);
  EstimateWithValues(sequences, std::vector{0.0, 0.0}, 1);
  EXPECT_THAT(sequences.at(0).samples, testing::Each(testing::Field(&TokenSample::target, 3)));
}

TEST(TokenSamples, LeavesOutAGenerationWhosePromptIsUnknown) {
  const std::vector<Trajectory> batch = {{.steps = {Sampled(0, {}, 3, 0), Scored(1)}},
                                         {.steps = {Sampled(5, {1}, 3, 0), Scored(2)}},
                                         {.steps = {Sampled(0, {1}, 3, 0), Scored(4)}}};
  const auto sequences = TokenSequences({.advantage = "trloo_discounted"}, batch);
  ASSERT_TRUE(sequences);
  ASSERT_EQ(SampleCount(*sequences), 1U);
  EXPECT_NEAR(sequences->at(0).samples[0].advantage, 2.5, 1e-12);
}

TEST(TokenSamples, GivesTheCriticWholeEpisodesWithoutMaskedOrOverlongOnes) {
  const Judged masked{.evaluation = {.outcome = Infrastructure{}}};
  const std::vector<Trajectory> batch = {
      {.steps = {Sampled(0, {1}, 3, 0), Scored(1), Sampled(2, {4}, 5, 0), masked}},
      {.steps = {Sampled(0, {1}, 3, 0), Scored(1), Sampled(2, {4, 4, 4, 4}, 5, 0), Scored(1)}},
      {.steps = {Sampled(0, {1}, 3, 0), ToolCall{}, Sampled(2, {4}, 5, 0), Scored(1),
                 Sampled(0, {2}, 5, 0), Scored(2)}}};
  auto sequences = TokenSequences({.discount = 0.5, .objective = Objective::kPpo}, batch);
  ASSERT_TRUE(sequences);
  EXPECT_EQ(DropOverlong(*sequences, 6, true), 2U);
  EstimateWithValues(*sequences, std::vector<double>{0.5, 1, 3}, 1);
  std::vector<std::pair<double, double>> transitions;
  std::vector<std::pair<double, double>> estimates;
  for (const TokenSequence& sequence : *sequences)
    for (const TokenSample& sample : sequence.samples) {
      transitions.emplace_back(sample.transition.reward, sample.transition.discount);
      estimates.emplace_back(sample.target, sample.advantage);
    }
  EXPECT_THAT(transitions,
              ElementsAre(std::pair(0.0, 1.0), std::pair(1.0, 0.5), std::pair(2.0, 0.0)));
  EXPECT_THAT(estimates,
              ElementsAre(std::pair(2.0, 1.5), std::pair(2.0, 1.0), std::pair(2.0, -1.0)));
}

TEST(TokenSamples, KeepsTheSamplesOfAnOverlongSequenceThatFit) {
  std::vector<TokenSequence> sequences = {
      OwningSequence(0, {1, 2, 3, 4}, {{.start = 1, .length = 1}, {.start = 3, .length = 1}}),
      OwningSequence(1, {1, 2, 3, 4}, {{.start = 3, .length = 1}})};
  EXPECT_EQ(DropOverlong(sequences, 3, false), 2U);
  ASSERT_EQ(sequences.size(), 1U);
  EXPECT_THAT(sequences[0].Ids(), ElementsAre(1, 2));
}

TEST(TokenSamples, RestoresTheTextsOfADemonstration) {
  const Generation first{.system = "rules", .user = "task", .demonstration = true};
  const Generation repair{.user = "task and verdict", .demonstration = true};
  const Judged wrong{.evaluation = {.outcome = WrongOutput{}}};
  const std::vector<Trajectory> batch = {{.steps = {first, wrong, repair, Scored(1)}}};
  const auto turns = DemonstratedTurns({.objective = Objective::kSupervised}, batch);
  ASSERT_EQ(turns.size(), 1U);
  EXPECT_EQ(turns[0].system, "rules");
  EXPECT_EQ(turns[0].user, "task and verdict");
}

TEST(UnknownTokens, AreFoundInPromptsAndReplies) {
  const std::vector<TokenSample> reply = {{.start = 1, .length = 1}};
  const std::vector sequences = {OwningSequence(0, {1, 9}, reply),
                                 OwningSequence(1, {10, 1}, reply),
                                 OwningSequence(2, {1, 10}, reply)};
  EXPECT_EQ(EpisodesWithUnknownTokens(sequences, 10), (std::set<size_t>{1, 2}));
}

}  // namespace
}  // namespace warpsmith
