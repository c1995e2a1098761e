#include "common/model/rewards/episode_reward.h"

#include <cmath>
#include <map>
#include <utility>

#include "common/model/candidates/same_kernel.h"
#include "common/model/outcomes/outcome.h"

namespace warpsmith {
namespace {

void AddReplyToScore(const Generation& reply, TurnScore& score) {
  score.cut_off |= reply.stop == GenerationStop::kLength;
  score.reply_tokens += std::ssize(reply.ids);
  for (size_t i = 0; i < std::min(reply.log_probs.size(), reply.mask.size()); ++i) {
    if (reply.mask[i] == 0 || !std::isfinite(reply.log_probs[i])) continue;
    ++score.sampled_tokens;
    score.surprisal -= reply.log_probs[i];
  }
}

}  // namespace

std::vector<TurnScore> ScoresOfTurns(std::span<const TurnView> turns) {
  std::vector<TurnScore> scores;
  TurnScore replies;  // since the last judged candidate
  for (const auto& [generation, judged] : turns) {
    AddReplyToScore(*generation, replies);
    if (judged == nullptr) continue;
    const Outcome& outcome = judged->evaluation.outcome;
    TurnScore& score = scores.emplace_back(std::exchange(replies, {}));
    if (!IsRewarded(outcome) || !std::isfinite(judged->reward)) {
      score = {.masked = true, .outcome = OutcomeName(outcome)};
      continue;
    }
    score.reward = judged->reward;
    score.speedup = SpeedupOf(outcome);
    score.correct = IsCorrect(outcome);
    score.cheated = HasCheated(*judged);
    score.copies_shown_kernel = generation->copies_shown_kernel;
    score.kernel = score.correct ? KernelDigest(CandidateOf(*generation)) : 0;
    score.outcome = OutcomeName(outcome);
    score.cut_off |= judged->cut_off;
  }
  return scores;
}

std::vector<TurnScore> ScoresOfEpisode(const Trajectory& episode) {
  return episode.left_out ? episode.left_out_scores : ScoresOfTurns(TurnsOf(episode.steps));
}

std::vector<std::optional<TurnReward>> RewardsOfTurns(std::span<const TurnView> turns,
                                                      bool caps_repeats) {
  return RewardsOfScores(ScoresOfTurns(turns), caps_repeats);
}

std::vector<std::optional<TurnReward>> RewardsOfScores(std::span<const TurnScore> scores,
                                                       bool caps_repeats) {
  std::vector<std::optional<TurnReward>> rewards;
  std::map<uint64_t, double> first_rewards;  // by kernel
  for (const TurnScore& score : scores) {
    std::optional<TurnReward>& entry = rewards.emplace_back();
    if (score.masked) continue;
    double reward = score.reward;
    if (caps_repeats && score.kernel != 0)
      reward = std::min(reward, first_rewards.emplace(score.kernel, reward).first->second);
    entry = TurnReward{.reward = reward, .cheated = score.cheated};
  }
  return rewards;
}

std::vector<TurnReward> UnmaskedRewards(std::span<const std::optional<TurnReward>> turns) {
  std::vector<TurnReward> unmasked;
  for (const std::optional<TurnReward>& turn : turns)
    if (turn) unmasked.push_back(*turn);
  return unmasked;
}

}  // namespace warpsmith
