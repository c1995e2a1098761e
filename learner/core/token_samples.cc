#include "learner/core/token_samples.h"

#include <algorithm>
#include <iterator>

#include "common/model/run.h"
#include "common/model/token_context.h"
#include "learner/core/advantages.h"
#include "learner/core/imitation.h"

namespace warpsmith {

namespace {

// Returns one sample per generation, with its whole prompt where that is known.
std::vector<TokenSample> SamplesOf(const std::vector<TurnView>& turns) {
  std::vector<TokenSample> samples;
  TokenContext context;
  PromptTexts texts;
  for (const TurnView& turn : turns) {
    samples.push_back({.prompt = context.Expand(*turn.generation).value_or(std::vector<int32_t>()),
                       .generation = turn.generation});
    texts.Expand(*turn.generation);
    if (!turn.generation->demonstration) continue;
    samples.back().system = texts.system();
    samples.back().user = texts.user();
  }
  return samples;
}

std::vector<TokenSample> EpisodeForCritic(const Trajectory& trajectory, double discount,
                                          size_t context_tokens) {
  std::vector<TurnView> turns = TurnsOf(trajectory.steps);
  while (!turns.empty() && turns.back().judged == nullptr) turns.pop_back();
  std::vector<TokenSample> samples = SamplesOf(turns);
  for (size_t t = 0; t < turns.size(); ++t) {
    const Judged* judged = turns[t].judged;
    TokenSample& sample = samples[t];
    if (!HasChoices(*sample.generation) || (judged != nullptr && !IsRewardedTurn(turns[t])) ||
        sample.prompt.empty() ||
        sample.prompt.size() + sample.generation->ids.size() > context_tokens)
      return {};
    sample.transition = judged != nullptr ? Transition{judged->reward, discount} : Transition{0, 1};
  }
  if (!samples.empty()) samples.back().transition.discount = 0;
  return samples;
}

}  // namespace

Result<std::vector<TokenSample>> TokenSamples(const Algorithm& algorithm,
                                              std::span<const Trajectory> batch,
                                              size_t context_tokens) {
  std::vector<TokenSample> samples;
  if (HasCritic(algorithm.objective)) {
    for (const Trajectory& trajectory : batch)
      std::ranges::move(EpisodeForCritic(trajectory, algorithm.discount, context_tokens),
                        std::back_inserter(samples));
  } else {
    ASSIGN_OR_RETURN(const auto credit, Imitates(algorithm.objective)
                                            ? ChooseImitated(algorithm, batch)
                                            : EstimateAdvantages(algorithm, batch));
    for (size_t i = 0; i < batch.size(); ++i) {
      std::vector<TokenSample> own = SamplesOf(TurnsOf(batch[i].steps));
      for (size_t t = 0; t < own.size(); ++t) {
        if (!credit[i][t].trainable || (own[t].prompt.empty() && !own[t].generation->demonstration))
          continue;
        own[t].advantage = credit[i][t].advantage;
        samples.push_back(std::move(own[t]));
      }
    }
  }
  uint64_t newest = 0;
  for (const TokenSample& sample : samples)
    newest = std::max(newest, OldestVersion(*sample.generation).step);
  for (TokenSample& sample : samples)
    sample.fresh = OldestVersion(*sample.generation).step == newest;
  return samples;
}

double MeanReplyTokens(std::span<const Trajectory> batch) {
  size_t replies = 0;
  size_t tokens = 0;
  for (const Trajectory& trajectory : batch)
    for (const TurnView& turn : TurnsOf(trajectory.steps)) {
      replies += turn.generation->ids.empty() ? 0 : 1;
      tokens += turn.generation->ids.size();
    }
  return replies == 0 ? 0 : static_cast<double>(tokens) / static_cast<double>(replies);
}

}  // namespace warpsmith
