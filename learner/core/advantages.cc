#include "learner/core/advantages.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <optional>

#include "common/base/random.h"
#include "common/model/episodes/agent_steps.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/rewards/episode_reward.h"
#include "learner/core/entropic.h"

namespace warpsmith {
namespace {

using Returns = std::vector<double>;  // one a turn

using Turns = std::vector<TurnView>;

// One for each judged candidate; none where the outcome is no reward.
using Rewards = std::vector<std::optional<TurnReward>>;

constexpr double kGrpoDeviationFloor = 0.1;
// Sums of equal rewards in another order or number differ by less than this fraction.
constexpr double kReturnRoundingError = 1e-12;

Returns Discounted(const Rewards& rewards, double discount) {
  Returns returns(rewards.size());
  double sum = 0;
  for (size_t t = returns.size(); t-- > 0;)
    returns[t] = sum = rewards[t].value_or(TurnReward{}).reward + discount * sum;
  return returns;
}

Returns OfWholeEpisode(const Rewards& rewards, std::string_view episode_reward) {
  const std::vector<TurnReward> known = UnmaskedRewards(rewards);
  return Returns(rewards.size(), known.empty() ? 0 : EpisodeReward(episode_reward, known));
}

// An episode as an estimator sees it. Both lists have an entry for each judged candidate.
struct ScoredEpisode {
  TrajectoryId id = {};
  std::vector<TurnScore> scores;
  std::vector<bool> trainable = {};
};

// One for each judged candidate; none where the turn is left out.
using TurnAdvantages = std::vector<std::optional<double>>;

void DemoteCopies(std::span<const ScoredEpisode> batch, std::vector<Rewards>& rewards) {
  std::map<GroupId, double> lowest;
  for (size_t i = 0; i < batch.size(); ++i)
    for (const TurnReward& turn : UnmaskedRewards(rewards[i])) {
      double& of_group = lowest.try_emplace(batch[i].id.group, turn.reward).first->second;
      of_group = std::min(of_group, turn.reward);
    }
  for (size_t i = 0; i < batch.size(); ++i)
    for (size_t t = 0; t < rewards[i].size(); ++t)
      if (rewards[i][t] && batch[i].scores[t].copies_shown_kernel)
        rewards[i][t]->reward = lowest.at(batch[i].id.group);
}

// The seed depends only on the batch, so a step that is repeated gets the same permutation.
void Shuffle(std::span<const ScoredEpisode> batch, std::vector<Rewards>& rewards) {
  std::vector<TurnReward*> all;
  for (Rewards& of_episode : rewards)
    for (std::optional<TurnReward>& reward : of_episode)
      if (reward) all.push_back(&*reward);
  if (all.empty()) return;
  Random random(MixSeed({batch.front().id.run.value(), batch.front().id.group.value()}));
  for (size_t i = all.size(); i > 1; --i) std::swap(*all[i - 1], *all[random.Below(i)]);
}

// Gives a masked turn, and each turn that its episode lost by ending there, the mean reward of the
// group's other episodes at that turn.
void FillInMaskedTurns(std::span<const ScoredEpisode> batch, std::vector<Rewards>& rewards) {
  struct Total {
    double sum = 0;
    int count = 0;
  };
  std::map<GroupId, std::map<size_t, Total>> totals;  // The inner keys are turns.
  for (size_t i = 0; i < batch.size(); ++i)
    for (size_t t = 0; t < rewards[i].size(); ++t)
      if (rewards[i][t]) {
        Total& total = totals[batch[i].id.group][t];
        total.sum += rewards[i][t]->reward;
        ++total.count;
      }
  for (size_t i = 0; i < batch.size(); ++i) {
    const bool is_cut = !rewards[i].empty() && !rewards[i].back();
    for (const auto& [t, total] : totals[batch[i].id.group]) {
      if (is_cut && t >= rewards[i].size()) rewards[i].resize(t + 1);
      if (t < rewards[i].size() && !rewards[i][t])
        rewards[i][t] = TurnReward{.reward = total.sum / total.count};
    }
  }
}

struct Estimator {
  std::string_view name;
  std::optional<double> discount;         // none: the algorithm's
  std::optional<double> deviation_floor;  // none: advantages are not normalized
  bool leaves_one_out = true;
  bool skips_equal_returns = false;
  bool shuffles = false;
  bool seeks_best = false;
};
constexpr std::array kEstimators = {
    Estimator{.name = "trloo", .discount = 0, .deviation_floor = kStandardDeviationFloor},
    Estimator{.name = "trloo_to_go", .discount = 1, .deviation_floor = kStandardDeviationFloor},
    Estimator{.name = "trloo_discounted", .skips_equal_returns = true},
    Estimator{.name = "grpo",
              .deviation_floor = kGrpoDeviationFloor,
              .leaves_one_out = false,
              .skips_equal_returns = true},
    Estimator{.name = "shuffled", .skips_equal_returns = true, .shuffles = true},
    Estimator{.name = "entropic", .skips_equal_returns = true, .seeks_best = true},
};

const Estimator* FindEstimator(std::string_view name) {
  const auto found = std::ranges::find(kEstimators, name, &Estimator::name);
  return found == kEstimators.end() ? nullptr : &*found;
}

bool AreEqualReturns(const std::vector<double>& values) {
  const auto [lowest, highest] = std::ranges::minmax(values);
  return highest - lowest <= kReturnRoundingError * std::abs(highest);
}

std::vector<double> AdvantagesOf(const Estimator& estimator, const std::vector<double>& values) {
  if (estimator.seeks_best) return EntropicAdvantages(values);
  const auto n = static_cast<double>(values.size());
  double mean = 0;
  for (const double value : values) mean += value / n;
  double variance = 0;
  for (const double value : values) variance += (value - mean) * (value - mean) / n;
  double scale = estimator.leaves_one_out ? n / (n - 1) : 1;
  if (estimator.deviation_floor) scale /= std::max(std::sqrt(variance), *estimator.deviation_floor);
  std::vector<double> advantages;
  for (const double value : values) advantages.push_back((value - mean) * scale);
  return advantages;
}

std::vector<TurnAdvantages> AdvantagesOfEpisodes(const Estimator& estimator,
                                                 const Algorithm& algorithm,
                                                 std::span<const ScoredEpisode> batch) {
  const bool by_episode = !algorithm.episode_reward.empty();
  std::vector<TurnAdvantages> advantages;
  std::vector<Rewards> rewards;
  std::map<std::pair<GroupId, size_t>, std::vector<size_t>> peers;  // by group and candidate
  for (size_t i = 0; i < batch.size(); ++i) {
    const auto& [id, scores, trainable] = batch[i];
    advantages.emplace_back(scores.size());
    rewards.push_back(RewardsOfScores(scores, by_episode));
    for (size_t t = 0; t < scores.size(); ++t)
      if (trainable[t]) peers[{id.group, t}].push_back(i);
  }
  if (estimator.shuffles) Shuffle(batch, rewards);
  if (estimator.seeks_best) DemoteCopies(batch, rewards);
  FillInMaskedTurns(batch, rewards);
  const double discount = estimator.discount.value_or(algorithm.discount);
  std::vector<Returns> returns;
  for (const Rewards& of_episode : rewards)
    returns.push_back(by_episode ? OfWholeEpisode(of_episode, algorithm.episode_reward)
                                 : Discounted(of_episode, discount));
  for (const auto& [place, members] : peers) {
    if (members.size() < 2) continue;
    const size_t turn = place.second;
    std::vector<double> values;
    for (const size_t member : members) values.push_back(returns[member][turn]);
    const bool equal = AreEqualReturns(values);
    if (equal && estimator.skips_equal_returns) continue;
    values = equal ? std::vector<double>(values.size()) : AdvantagesOf(estimator, values);
    for (size_t m = 0; m < members.size(); ++m) advantages[members[m]][turn] = values[m];
  }
  return advantages;
}

// Gives the credit to a judged generation and to the tool calls that led to it.
void Credit(const Turns& turns, size_t judged, double advantage, std::vector<TurnCredit>& credit) {
  credit[judged] = {.trainable = true, .advantage = advantage};
  for (size_t t = judged; t-- > 0 && turns[t].judged == nullptr;)
    if (HasChoices(*turns[t].generation)) credit[t] = credit[judged];
}

std::vector<TurnCredit> GivenCredit(const Turns& turns,
                                    std::span<const std::optional<double>> advantages) {
  std::vector<TurnCredit> credit(turns.size());
  size_t candidate = 0;
  for (size_t t = 0; t < turns.size() && candidate < advantages.size(); ++t) {
    if (turns[t].judged == nullptr) continue;
    if (const std::optional<double>& given = advantages[candidate++];
        given && IsTrainable(turns[t]))
      Credit(turns, t, *given, credit);
  }
  return credit;
}

}  // namespace

bool IsRewardedTurn(const TurnView& turn) {
  return turn.judged != nullptr && IsRewarded(turn.judged->evaluation.outcome) &&
         std::isfinite(turn.judged->reward);
}

bool HasChoices(const Generation& move) {
  if (move.log_probs.size() != move.ids.size() || move.mask.size() != move.ids.size()) return false;
  bool chosen = false;
  for (size_t i = 0; i < move.ids.size(); ++i) {
    if (!std::isfinite(move.log_probs[i]) || move.log_probs[i] > 0) return false;
    chosen = chosen || move.mask[i] != 0;
  }
  return chosen;
}

bool IsTrainable(const TurnView& turn) {
  return IsRewardedTurn(turn) && (turn.generation->demonstration || HasChoices(*turn.generation));
}

bool IsTrainable(const Trajectory& trajectory) {
  if (trajectory.left_out) return trajectory.left_out->rewarded;
  const Turns turns = SampledTurnsOf(trajectory.steps);
  return std::any_of(turns.begin(), turns.end(),
                     [](const TurnView& turn) { return IsTrainable(turn); });
}

Result<std::vector<std::vector<TurnCredit>>> EstimateAdvantages(
    const Algorithm& algorithm, std::span<const Trajectory> batch,
    std::span<const CustomScores> scores) {
  const Estimator* estimator = FindEstimator(algorithm.advantage);
  if (estimator == nullptr)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("no advantage estimator `{}`: write one of {}", algorithm.advantage,
                            fmt::join(EstimatorNames(), ", ")));
  std::vector<Turns> turns;
  std::vector<ScoredEpisode> episodes;
  for (const Trajectory& trajectory : batch) {
    episodes.push_back({.id = trajectory.id, .scores = ScoresOfTurns(TurnsOf(trajectory.steps))});
    for (const TurnView& turn : turns.emplace_back(SampledTurnsOf(trajectory.steps)))
      if (turn.judged != nullptr) episodes.back().trainable.push_back(IsTrainable(turn));
  }
  const std::vector<TurnAdvantages> estimates =
      AdvantagesOfEpisodes(*estimator, algorithm, episodes);
  std::vector<std::vector<TurnCredit>> credit;
  for (size_t i = 0; i < batch.size(); ++i) {
    const bool given = i < scores.size() && !scores[i].advantages.empty();
    credit.push_back(GivenCredit(turns[i], given ? scores[i].advantages : estimates[i]));
  }
  return credit;
}

bool HasAdvantage(const Algorithm& algorithm, std::span<const std::vector<TurnScore>> group) {
  const Estimator* named = FindEstimator(algorithm.advantage);
  if (named == nullptr) return true;  // The step reports this error.
  Estimator estimator = *named;
  estimator.shuffles = false;
  std::vector<ScoredEpisode> episodes;
  for (const std::vector<TurnScore>& scores : group) {
    episodes.push_back({.scores = scores});
    for (const TurnScore& turn : scores) episodes.back().trainable.push_back(!turn.masked);
  }
  for (const TurnAdvantages& episode : AdvantagesOfEpisodes(estimator, algorithm, episodes))
    for (const std::optional<double>& advantage : episode)
      if (advantage.value_or(0) != 0) return true;
  return false;
}

std::vector<std::string_view> EstimatorNames() {
  std::vector<std::string_view> names;
  for (const Estimator& estimator : kEstimators) names.push_back(estimator.name);
  return names;
}

}  // namespace warpsmith
