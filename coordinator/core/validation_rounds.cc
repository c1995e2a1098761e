#include "coordinator/core/validation_rounds.h"

#include <algorithm>
#include <cmath>
#include <ranges>
#include <utility>

#include "common/base/check.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/runs/validation.h"
#include "coordinator/core/validation_samples.h"

namespace warpsmith {
namespace {

// The rounding error of a running mean depends on the order of its values, and must break no tie.
constexpr double kLeastRewardGain = 1e-9;

double MeanWith(double mean, double value, int64_t count) {
  return mean + (value - mean) / static_cast<double>(count);
}

// Rates are recomputed from their counts, so that they stay exact.
double RateWith(double rate, bool hit, int64_t count) {
  return (std::round(rate * static_cast<double>(count - 1)) + (hit ? 1 : 0)) /
         static_cast<double>(count);
}

void AddEvaluation(const Judged& judged, ValidationRound& round) {
  const Outcome& outcome = judged.evaluation.outcome;
  if (!IsRewarded(outcome)) {
    ++round.masked_evaluations;
    return;
  }
  const int64_t count = ++round.evaluations;
  const double speedup = SpeedupOf(outcome);
  round.mean_reward = MeanWith(round.mean_reward, judged.reward, count);
  round.correct_rate = RateWith(round.correct_rate, IsCorrect(outcome), count);
  if (speedup <= 0) return;
  const double mean_log = round.timed_evaluations == 0 ? 0 : std::log(round.speedup);
  round.speedup = std::exp(MeanWith(mean_log, std::log(speedup), ++round.timed_evaluations));
}

double RewardOfRound(const ValidationRound& round, bool by_episode) {
  const bool known = by_episode && round.estimates && round.estimates->episode_reward;
  return known ? round.estimates->episode_reward->value : round.mean_reward;
}

// The scores of a round that is mostly masked describe too few tasks to replace a checkpoint.
bool Outscores(const ValidationRound& round, const ValidationRound* best, bool by_episode,
               bool can_be_timed) {
  if (round.evaluations == 0 || round.masked_evaluations > round.evaluations) return false;
  if (best == nullptr) return true;
  if (round.estimates && round.estimates->reward_over_best)
    return round.estimates->reward_over_best->value > kLeastRewardGain;
  return !can_be_timed &&
         RewardOfRound(round, by_episode) > RewardOfRound(*best, by_episode) + kLeastRewardGain;
}

// A restarted learner continues the same weights under a new version, which has no lag.
bool HasNewestWeights(const ValidationRound& round, const VersionLine& line) {
  return line.Lag(round.version) == std::optional<uint64_t>(0);
}

bool IsOnLine(const PolicyVersion& version, const VersionLine& line) {
  return version <= line.newest() && line.Lag(version).has_value();
}

bool AreSameWeights(const PolicyVersion& one, const PolicyVersion& other, const VersionLine& line) {
  return one.step == other.step && IsOnLine(one, line) && IsOnLine(other, line);
}

bool EpisodesHaveEnded(const ValidationRound& round) {
  return round.episodes > 0 && round.finished_episodes >= round.episodes;
}

WeightsValidated VerdictOf(RunId run, const ValidationRound& round, const PolicyVersion& version) {
  return {run, version, round.number, round.best_round == round.number};
}

}  // namespace

ValidationRounds::ValidationRounds(RunId run, std::optional<ValidationSettings> settings,
                                   std::vector<ValidationRound> rounds,
                                   std::span<const ValidationSample> samples,
                                   std::string episode_reward)
    : run_(run),
      settings_(std::move(settings)),
      episode_reward_(std::move(episode_reward)),
      rounds_(std::move(rounds)) {
  for (const ValidationRound& round : rounds_)
    if (round.state == ValidationState::kRunning)
      running_.emplace(round.number, RoundTotals(round.fast_threshold));
  for (const ValidationSample& sample : samples)
    running_.at(RoundOfGroup(sample.group)).Add(sample);
}

const ValidationRound* ValidationRounds::running() const {
  return running_.empty() ? nullptr : &rounds_[running_.begin()->first - 1];
}

const ValidationRound* ValidationRounds::RunningRoundOf(GroupId group) const {
  const uint32_t number = RoundOfGroup(group);
  return running_.contains(number) ? &rounds_[number - 1] : nullptr;
}

std::optional<PolicyVersion> ValidationRounds::NewestRunningVersion() const {
  if (running_.empty()) return std::nullopt;
  return rounds_[running_.rbegin()->first - 1].version;
}

ValidationRound& ValidationRounds::Change(uint32_t number) {
  CHECK(running_.contains(number), "only a running validation round changes");
  changed_.insert(number);
  return rounds_[number - 1];
}

std::vector<ValidationChanged> ValidationRounds::TakeChanges() {
  std::vector<ValidationChanged> records;
  for (const uint32_t number : std::exchange(changed_, {}))
    records.push_back({run_, rounds_[number - 1]});
  return records;
}

const ValidationRound* ValidationRounds::FindComplete(uint32_t number) const {
  if (number == 0 || number > rounds_.size()) return nullptr;
  const ValidationRound& round = rounds_[number - 1];
  return round.state == ValidationState::kComplete ? &round : nullptr;
}

std::optional<ValidationStatus> ValidationRounds::Status() const {
  if (!settings_) return std::nullopt;
  ValidationStatus status;
  const auto count = static_cast<uint32_t>(rounds_.size());
  for (uint32_t number = 1; number <= count && !status.first; ++number)
    if (const ValidationRound* round = FindComplete(number)) status.first = *round;
  for (uint32_t number = count; number > 0 && !status.latest; --number)
    if (const ValidationRound* round = FindComplete(number)) status.latest = *round;
  if (const ValidationRound* best = FindComplete(status.latest ? status.latest->best_round : 0))
    status.best = *best;
  if (const ValidationRound* round = running()) status.running = *round;
  return status;
}

std::optional<WeightsValidated> ValidationRounds::Answer(const ValidateWeights& request,
                                                         const VersionLine& line) const {
  // A later round may be complete before the learner has received this verdict.
  for (const ValidationRound& round : std::views::reverse(rounds_)) {
    if (round.state != ValidationState::kComplete) continue;
    if (AreSameWeights(round.version, request.version, line))
      return VerdictOf(run_, round, request.version);
    // The learner has gone back, and may keep this round's checkpoint as its best.
    if (!IsOnLine(round.version, line)) break;
  }
  return std::nullopt;
}

bool ValidationRounds::Start(const ValidateWeights& request, const VersionLine& line,
                             bool beside_training) {
  if (!settings_ || (!beside_training && request.version != line.newest())) return false;
  // The round competes with the checkpoint that the learner really has, which may be older than the
  // last verdict if the learner lost files.
  const uint32_t best_round = FindComplete(request.best_round) ? request.best_round : 0;
  bool started = running_.empty() && StartRound(request.version, best_round, line);
  if (!beside_training || running_.empty() || running()->version != request.version) return started;
  for (const PolicyVersion& version : request.later_versions)
    started |= running_.size() < kMaxOpenRounds && StartRound(version, best_round, line);
  return started;
}

bool ValidationRounds::StartRound(const PolicyVersion& version, uint32_t best_round,
                                  const VersionLine& line) {
  if (!IsOnLine(version, line)) return false;
  const auto last = std::find_if(rounds_.rbegin(), rounds_.rend(), [](const auto& round) {
    return round.state != ValidationState::kAbandoned;
  });
  if (last != rounds_.rend() && IsOnLine(last->version, line) && last->version.step >= version.step)
    return false;
  const auto number = static_cast<uint32_t>(rounds_.size() + 1);
  rounds_.push_back({.number = number,
                     .version = version,
                     .fast_threshold = settings_->fast_threshold,
                     .best_round = best_round,
                     .device_model = rounds_.empty() ? "" : device_model()});
  running_.emplace(number, RoundTotals(settings_->fast_threshold));
  changed_.insert(number);
  return true;
}

std::optional<GroupId> ValidationRounds::NextGroup(size_t tasks) const {
  for (const uint32_t number : std::views::keys(running_))
    if (const uint32_t admitted = rounds_[number - 1].tasks; admitted < tasks)
      return ValidationGroup(number, admitted);
  return std::nullopt;
}

void ValidationRounds::AdmitGroup(size_t tasks) {
  const std::optional<GroupId> group = NextGroup(tasks);
  CHECK(group.has_value(), "a round admits each task once");
  ValidationRound& round = Change(RoundOfGroup(*group));
  ++round.tasks;
  round.episodes = static_cast<int64_t>(tasks) * settings_->samples;
}

const std::string& ValidationRounds::PinDeviceModel(const std::string& offered) {
  // The last round passes the model on, so it needs one even if it was abandoned.
  if (device_model().empty()) {
    rounds_.back().device_model = offered;
    for (const uint32_t number : std::views::keys(running_)) Change(number).device_model = offered;
  }
  return device_model();
}

void ValidationRounds::Score(const StepsAccepted& accepted) {
  ValidationRound& round = Change(RoundOfGroup(accepted.id.group));
  for (const Step& step : accepted.steps) {
    Count(step, round.spent);
    if (const auto* judged = std::get_if<Judged>(&step)) AddEvaluation(*judged, round);
  }
  for (const StoredSample& one : ValidationSamplesOf(accepted))
    running_.at(round.number).Add(one.sample);
}

void ValidationRounds::EndEpisode(GroupId group, int64_t masked_evaluations) {
  ValidationRound& round = Change(RoundOfGroup(group));
  round.masked_evaluations += masked_evaluations;
  ++round.finished_episodes;
  if (!EpisodesHaveEnded(round)) return;
  const RoundTotals totals = std::exchange(running_.at(round.number), RoundTotals());
  const ValidationEstimates estimates = totals.Estimates(episode_reward_);
  if (estimates.fast_p) round.fast_p = estimates.fast_p->value;
  // Release 0.4 stored no samples, so the totals of a round that it started are incomplete.
  if (totals.evaluations() == round.evaluations) round.estimates = estimates;
}

std::optional<WeightsValidated> ValidationRounds::CompleteWithoutComparison() {
  if (running_.empty() || !EpisodesHaveEnded(*running()) || AwaitedComparison())
    return std::nullopt;
  return Complete(/*can_be_timed=*/false);
}

std::optional<ComparedRounds> ValidationRounds::AwaitedComparison() const {
  const ValidationRound* round = running();
  return round != nullptr && round->estimates ? ComparedWith() : std::nullopt;
}

std::optional<ComparedRounds> ValidationRounds::ComparedWith() const {
  const ValidationRound* round = running();
  if (round == nullptr) return std::nullopt;
  const auto if_sampled = [](const ValidationRound* one) {
    return one != nullptr && one->estimates ? one->number : 0;
  };
  const auto first =
      std::ranges::find(rounds_, ValidationState::kComplete, &ValidationRound::state);
  const ComparedRounds with{.first = if_sampled(first == rounds_.end() ? nullptr : &*first),
                            .best = if_sampled(FindComplete(round->best_round))};
  if (with.first == 0 && with.best == 0) return std::nullopt;
  return with;
}

WeightsValidated ValidationRounds::EndComparison(const PairedTotals& over_first,
                                                 const PairedTotals& over_best,
                                                 bool best_lacks_kernels) {
  const std::optional<ComparedRounds> with = AwaitedComparison();
  CHECK(with.has_value(), "only a round whose episodes have ended is compared");
  ValidationRound& round = Change(running()->number);
  ValidationEstimates& estimates = *round.estimates;
  const PairedComparison comparison = over_first.Comparison();
  estimates.gain = comparison.gain;
  estimates.gain_tasks = comparison.gain_tasks;
  if (2 * over_best.Comparison().episodes >= round.episodes)
    estimates.reward_over_best = over_best.RewardDifference();
  return Complete(with->best != 0 && !best_lacks_kernels);
}

WeightsValidated ValidationRounds::Complete(bool can_be_timed) {
  ValidationRound& round = Change(running()->number);
  if (Outscores(round, FindComplete(round.best_round), !episode_reward_.empty(), can_be_timed))
    round.best_round = round.number;
  round.state = ValidationState::kComplete;
  running_.erase(round.number);
  for (const uint32_t later : std::views::keys(running_))
    Change(later).best_round = round.best_round;
  return VerdictOf(run_, round, round.version);
}

bool ValidationRounds::AbandonIf(const std::function<bool(const ValidationRound&)>& is_lost) {
  return std::erase_if(running_, [&](const auto& entry) {
           if (!is_lost(rounds_[entry.first - 1])) return false;
           Change(entry.first).state = ValidationState::kAbandoned;
           return true;
         }) > 0;
}

bool ValidationRounds::Abandon() {
  return AbandonIf([](const ValidationRound& /*round*/) { return true; });
}

bool ValidationRounds::AbandonIfWeightsLost(const VersionLine& line) {
  return AbandonIf([&](const ValidationRound& round) { return !HasNewestWeights(round, line); });
}

bool ValidationRounds::AbandonIfNotServed(const WeightsAnnouncement& announced) {
  return AbandonIf([&](const ValidationRound& round) {
    return announced.version > round.version &&
           std::ranges::count(announced.open_rounds, round.version, &ValidatedWeights::version) ==
               0;
  });
}

}  // namespace warpsmith
