#include "learner/core/step_rollouts.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <string>
#include <utility>

#include "common/model/rewards/episode_reward.h"
#include "common/model/runs/rollout_slices.h"
#include "common/model/runs/run.h"

namespace warpsmith {
namespace {

struct RolloutTurn {
  GroupId group;
  const TaskId* task = nullptr;
  std::string suite;
  size_t number = 0;  // among the judged turns of its episode
  TurnScore score;
  bool has_advantage = false;
  bool has_learner_reward = true;
};
using RolloutTurns = std::vector<const RolloutTurn*>;

std::string SuiteOfTask(const TaskId& task) {
  return task.value().substr(0, task.value().find('/'));
}

// A reply without an evaluation, such as a tool call, belongs to the next judged turn.
void MarkAdvantages(const Trajectory& episode, const TrainedEpisode& trained, bool has_critic,
                    std::span<RolloutTurn> judged) {
  if (judged.empty()) return;
  std::vector<size_t> judged_before;  // by generation
  size_t count = 0;
  for (const TurnView& turn : TurnsOf(episode.steps)) {
    judged_before.push_back(std::min(count, judged.size() - 1));
    if (turn.judged != nullptr) ++count;
  }
  for (const TrainedTurn& turn : trained.turns)
    if (turn.use == TurnUse::kTrained && (turn.advantage != 0 || has_critic))
      judged[judged_before.at(turn.turn)].has_advantage = true;
}

TurnSpread SpreadOfValues(std::vector<double> values) {
  if (values.empty()) return {};
  std::ranges::sort(values);
  const auto count = static_cast<double>(values.size());
  double sum = 0;
  for (const double value : values) sum += value;
  const double mean = sum / count;
  double squares = 0;
  for (const double value : values) squares += (value - mean) * (value - mean);
  return {.mean = mean,
          .deviation = std::sqrt(squares / count),
          .min = values.front(),
          .median = (values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2,
          .max = values.back()};
}

// The sums over the turns of one group that are not masked.
struct GroupTotals {
  double turns = 0;
  double correct = 0;
  double cheats = 0;
  double cut_off = 0;
  double sampled_tokens = 0;
  double surprisal = 0;
  double reward = 0;
  bool has_learner_reward = true;
  bool has_gradient = false;
};

std::map<GroupId, GroupTotals> TotalsByGroup(const RolloutTurns& turns) {
  std::map<GroupId, GroupTotals> groups;
  for (const RolloutTurn* turn : turns) {
    const TurnScore& score = turn->score;
    if (score.masked) continue;
    GroupTotals& group = groups[turn->group];
    ++group.turns;
    group.correct += score.correct ? 1 : 0;
    group.cheats += score.cheated ? 1 : 0;
    group.cut_off += score.cut_off ? 1 : 0;
    group.sampled_tokens += static_cast<double>(score.sampled_tokens);
    group.surprisal += score.surprisal;
    group.reward += score.reward;
    group.has_learner_reward &= turn->has_learner_reward;
    group.has_gradient |= turn->has_advantage;
  }
  return groups;
}

RolloutSlice SliceOfTurns(const RolloutTurns& turns) {
  RolloutSlice slice{.turns = static_cast<int32_t>(turns.size())};
  std::vector<double> rewards;
  std::vector<double> lengths;
  for (const RolloutTurn* turn : turns) {
    const TurnScore& score = turn->score;
    ++slice.outcomes[score.outcome];
    if (score.masked) continue;
    if (turn->has_learner_reward) rewards.push_back(score.reward);
    if (score.reply_tokens > 0) lengths.push_back(static_cast<double>(score.reply_tokens));
  }
  for (auto& [outcome, share] : slice.outcomes) share /= slice.turns;
  slice.reward = SpreadOfValues(std::move(rewards));
  slice.reply_tokens = SpreadOfValues(std::move(lengths));

  double rewarded = 0;
  for (const auto& [id, group] : TotalsByGroup(turns)) {
    rewarded += group.turns;
    slice.cheats += group.cheats;
    slice.cut_off += group.cut_off;
    ++slice.groups;
    slice.groups_without_gradient += group.has_gradient ? 0 : 1;
  }
  if (slice.groups == 0) return slice;
  slice.cheats /= rewarded;
  slice.cut_off /= rewarded;
  slice.groups_without_gradient /= slice.groups;
  return slice;
}

std::vector<RolloutSlice> SlicesBySuite(const RolloutTurns& turns) {
  std::map<std::string, RolloutTurns> by_name;
  for (const RolloutTurn* turn : turns) by_name[turn->suite].push_back(turn);
  if (by_name.size() < 2) return {};
  std::vector<std::pair<std::string, RolloutTurns>> suites(by_name.begin(), by_name.end());
  if (suites.size() > kMaxRolloutSlices) {
    std::ranges::stable_sort(suites, std::greater(),
                             [](const auto& suite) { return suite.second.size(); });
    auto& [name, rest] = suites[kMaxRolloutSlices - 1];
    name.clear();
    for (; suites.size() > kMaxRolloutSlices; suites.pop_back())
      rest.insert(rest.end(), suites.back().second.begin(), suites.back().second.end());
  }
  std::vector<RolloutSlice> slices;
  for (const auto& [name, own] : suites) slices.emplace_back(SliceOfTurns(own)).suite = name;
  return slices;
}

std::vector<RolloutSlice> SlicesByTurn(const RolloutTurns& turns) {
  std::map<size_t, RolloutTurns> by_number;
  for (const RolloutTurn* turn : turns)
    by_number[std::min(turn->number, kMaxRolloutSlices - 1)].push_back(turn);
  if (by_number.size() < 2) return {};
  std::vector<RolloutSlice> slices;
  for (const auto& [number, own] : by_number)
    slices.emplace_back(SliceOfTurns(own)).turn = static_cast<uint32_t>(number);
  return slices;
}

void AddGroupValue(double value, GroupMoments& moments) {
  ++moments.groups;
  moments.sum += value;
  moments.sum_of_squares += value * value;
}

}  // namespace

DroppedEpisode AsDropped(const Trajectory& episode) {
  return {.group = episode.id.group, .task = episode.task, .turns = ScoresOfEpisode(episode)};
}

void DescribeRollouts(const Algorithm& algorithm, std::span<const Trajectory> batch,
                      std::span<const DroppedEpisode> dropped, CheckpointDurable& step) {
  std::vector<RolloutTurn> turns;
  // Returns the episode's turns, which stay valid until the next call.
  const auto add = [&](GroupId group, const TaskId& task, const std::vector<TurnScore>& scores) {
    for (size_t i = 0; i < scores.size(); ++i)
      turns.push_back({.group = group,
                       .task = &task,
                       .suite = SuiteOfTask(task),
                       .number = i,
                       .score = scores[i]});
    return std::span(turns).last(scores.size());
  };
  for (size_t i = 0; i < batch.size(); ++i) {
    const auto judged = add(batch[i].id.group, batch[i].task, ScoresOfEpisode(batch[i]));
    if (i < step.trained.size())
      MarkAdvantages(batch[i], step.trained[i], HasCritic(algorithm.objective), judged);
  }
  for (const DroppedEpisode& episode : dropped)
    for (RolloutTurn& turn : add(episode.group, episode.task, episode.turns))
      turn.has_learner_reward = algorithm.reward_function.empty();
  if (turns.empty()) return;

  RolloutTurns all;
  for (const RolloutTurn& turn : turns) all.push_back(&turn);
  StepRollouts rollouts{
      .all = SliceOfTurns(all), .by_suite = SlicesBySuite(all), .by_turn = SlicesByTurn(all)};
  std::map<GroupId, const TaskId*> tasks;
  for (const RolloutTurn& turn : turns) tasks[turn.group] = turn.task;
  for (const auto& [id, group] : TotalsByGroup(all)) {
    GroupRollouts& own = rollouts.by_group.emplace_back(*tasks.at(id));
    for (RolloutSignals* signals : {&rollouts.signals, &own.signals}) {
      AddGroupValue(group.correct / group.turns, signals->correct);
      AddGroupValue(group.cheats / group.turns, signals->cheats);
      AddGroupValue(group.cut_off / group.turns, signals->cut_off);
      if (group.has_learner_reward) AddGroupValue(group.reward / group.turns, signals->reward);
      if (group.sampled_tokens > 0)
        AddGroupValue(group.surprisal / group.sampled_tokens, signals->entropy);
    }
    if (!group.has_gradient) step.groups_without_gradient.push_back(id.value());
  }
  step.report.rollouts = std::move(rollouts);
}

}  // namespace warpsmith
