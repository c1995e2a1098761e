#include "learner/core/token_samples.h"

#include <algorithm>

#include "common/model/token_context.h"
#include "learner/core/advantages.h"

namespace warpsmith {

Result<std::vector<TokenSample>> TokenSamples(const Algorithm& algorithm,
                                              std::span<const Trajectory> batch) {
  ASSIGN_OR_RETURN(const auto credit, EstimateAdvantages(algorithm, batch));
  std::vector<TokenSample> samples;
  uint64_t newest = 0;
  for (size_t i = 0; i < batch.size(); ++i) {
    const std::vector<TurnView> turns = TurnsOf(batch[i].steps);
    TokenContext context;
    for (size_t t = 0; t < turns.size(); ++t) {
      const Generation& generation = *turns[t].generation;
      auto prompt = context.Expand(generation);
      if (!credit[i][t].trainable || !prompt || prompt->empty()) continue;
      samples.push_back({.prompt = *std::move(prompt),
                         .generation = &generation,
                         .advantage = credit[i][t].advantage});
      newest = std::max(newest, OldestVersion(generation).step);
    }
  }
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
