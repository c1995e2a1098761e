#include "learner/core/custom_rewards.h"

#include "common/base/check.h"

namespace warpsmith {

void ReplaceRewards(std::span<const CustomScores> scores, std::span<Trajectory> batch) {
  CHECK(scores.size() == batch.size(), "each episode has scores");
  for (size_t i = 0; i < batch.size(); ++i) {
    if (scores[i].rewards.empty()) continue;
    size_t evaluation = 0;
    for (Step& step : batch[i].steps)
      if (auto* judged = std::get_if<Judged>(&step))
        judged->reward = scores[i].rewards.at(evaluation++).value_or(judged->reward);
  }
}

}  // namespace warpsmith
