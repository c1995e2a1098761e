#include "tools/warpsmith/planning/core/forecast.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <numbers>
#include <utility>

#include "common/model/rewards/reward_formula.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/runs/run.h"
#include "common/model/runs/staleness.h"
#include "common/model/runs/validation.h"
#include "coordinator/core/admission.h"
#include "policy/llm/core/slot_estimator.h"

namespace warpsmith {
namespace {

constexpr int kLengthQuantiles = 32;
// This share of the variance of reply lengths is assumed to lie between the tasks.
constexpr double kVarianceBetweenTasks = 0.5;
// A wait for slow episodes counts as the bottleneck once it lengthens a run by this factor.
constexpr double kNotableStall = 1.15;

double StandardNormalQuantile(double share) {
  double low = -8, high = 8;
  for (int i = 0; i < 24; ++i) {
    const double middle = (low + high) / 2;
    (std::erfc(-middle / std::numbers::sqrt2) / 2 < share ? low : high) = middle;
  }
  return low;
}

// Returns Blom's approximation of the expected maximum of so many standard normal values.
double ExpectedNormalMaximum(double count) {
  return count > 1 ? StandardNormalQuantile((count - 0.375) / (count + 0.25)) : 0;
}

bool BuildsBaselines(const RunSpec& spec, GroupId group) {
  return !BaselinesOfGroup(spec, group).empty() ||
         !NeedsOfFormula(spec.reward_formula).baselines.empty();
}

}  // namespace

Forecaster::Forecaster(const StageInput& stage)
    : stage_(stage),
      server_(stage.rates.server()),
      episode_(WorkOfEpisode(stage.spec, stage.model, stage.rates)),
      length_(LengthOfRun(stage.spec, episode_, stage.rates)),
      sequences_(SequencesOfFullServer(server_, episode_.work)) {
  const double variation = std::pow(stage.rates.reply_deviation / stage.rates.reply_tokens, 2) *
                           (kVarianceBetweenTasks + (1 - kVarianceBetweenTasks) / episode_.replies);
  log_deviation_ = std::sqrt(std::log1p(variation));
  log_mean_ = std::log(episode_.work.reply_tokens) - log_deviation_ * log_deviation_ / 2;
  most_tokens_ =
      std::max(episode_.replies * static_cast<double>(NumberOf(PolicyOf(stage.spec), "max_tokens")),
               episode_.work.reply_tokens);
  for (int i = 0; i < kLengthQuantiles; ++i) {
    const double normal = StandardNormalQuantile((i + 0.5) / kLengthQuantiles);
    quantiles_.push_back(std::min(std::exp(log_mean_ + log_deviation_ * normal), most_tokens_));
  }
  // The maximum of n values is below x with the probability F(x)^n.
  const double batch = stage.spec.algorithm.batch_episodes;
  const double center = std::log(LongestEpisodeTokens(batch, stage.spec.algorithm.group));
  for (int i = 0; i < kLengthQuantiles; ++i) {
    const double normal = StandardNormalQuantile(std::pow((i + 0.5) / kLengthQuantiles, 1 / batch));
    const double tokens =
        std::exp(center + log_deviation_ * (normal - ExpectedNormalMaximum(batch)));
    longest_of_batch_.push_back(std::min(tokens, most_tokens_));
  }
}

RoleSeconds Forecaster::Least(const RoleCounts& counts, const RoleWork& work) const {
  return LeastSeconds(server_, stage_.rates.evaluator(), counts, work);
}

RoleWork Forecaster::TrainingTaskWork(const RoleCounts& counts) const {
  const double groups = length_.episodes / stage_.spec.algorithm.group;
  // A group stays on one worker, and a task with compiled baselines always returns to the same one.
  const bool builds = BuildsBaselines(stage_.spec, GroupId(0));
  const double tasks =
      std::min(groups, static_cast<double>(stage_.tasks * (builds ? 1 : counts.evaluators)));
  return {.new_tasks = tasks, .baseline_builds = builds ? tasks : 0};
}

double Forecaster::EpisodeSeconds(const RoleCounts& counts, double tokens, double others) const {
  const double per_token_s = PerTokenSeconds(server_, episode_.work);
  const double full_step_s = sequences_ * per_token_s / episode_.work.reply_tokens;
  const double latency_s = episode_.replies * (stage_.rates.compile_s + stage_.rates.evaluation_s);
  // Its decode steps also advance the other episodes.
  return latency_s + tokens * server_.empty_step_s +
         std::min(tokens * full_step_s, others * per_token_s / static_cast<double>(counts.servers));
}

double Forecaster::LongestEpisodeTokens(double episodes, double group) const {
  // The episodes of a group share a task, so each part of the variance has its own maximum.
  group = std::min(group, episodes);
  const double between = kVarianceBetweenTasks;
  const double within = (1 - between) / episode_.replies;
  const double by_groups = (std::sqrt(between) * ExpectedNormalMaximum(episodes / group) +
                            std::sqrt(within) * ExpectedNormalMaximum(group)) /
                           std::sqrt(between + within);
  const double normal = std::min(by_groups, ExpectedNormalMaximum(episodes));
  return std::min(std::exp(log_mean_ + log_deviation_ * normal), most_tokens_);
}

double Forecaster::SamplingSeconds(const RoleCounts& counts, double episodes) const {
  // While more episodes are unfinished than the servers hold, they take turns.
  const auto servers = static_cast<double>(counts.servers);
  const double longest = LongestEpisodeTokens(episodes, stage_.spec.algorithm.group);
  double steps = longest, position = 0, unfinished = episodes;
  for (const double tokens : quantiles_) {
    const double turns = unfinished / (servers * sequences_);
    if (turns <= 1) break;
    steps += (turns - 1) * (tokens - std::exchange(position, tokens));
    unfinished -= episodes / kLengthQuantiles;
  }
  return steps * server_.empty_step_s +
         episodes * PerTokenSeconds(server_, episode_.work) / servers;
}

double Forecaster::FinishingSeconds(const RoleCounts& counts, double episodes) const {
  const PlanRates& rates = stage_.rates;
  const double queue_s = episodes * Least(counts, episode_.work).evaluators;
  const double latency_s = episode_.replies * (rates.compile_s + rates.evaluation_s);
  if (stage_.spec.algorithm.objective == Objective::kSupervised && !stage_.spec.validation)
    return std::max(queue_s, latency_s);
  // The evaluators start with the first replies, and episodes wait more as their load rises.
  return std::hypot(SamplingSeconds(counts, episodes) + latency_s, queue_s);
}

double Forecaster::StallSeconds(const RoleCounts& counts, double batches, double step_s,
                                double fixed_s) const {
  const double per_step = length_.episodes / static_cast<double>(length_.steps);
  std::vector<double> cycles_s;
  for (const double tokens : longest_of_batch_)
    cycles_s.push_back(fixed_s + EpisodeSeconds(counts, tokens, batches * per_step));
  // A stall also gives later episodes more time. The mean stall is thus the expected time by which
  // a batch's slowest episode outlasts `batches` steps that each include the mean stall.
  double low = 0, high = cycles_s.back();
  for (int i = 0; i < 24; ++i) {
    const double stall_s = (low + high) / 2;
    double excess_s = 0;
    for (const double cycle_s : cycles_s)
      excess_s += std::max(cycle_s - batches * (step_s + stall_s), 0.0) / kLengthQuantiles;
    (excess_s > stall_s ? low : high) = stall_s;
  }
  return low;
}

double Forecaster::MeanAge(const RoleCounts& counts, double step_s, double running,
                           bool batches_wait) const {
  const Algorithm& algorithm = stage_.spec.algorithm;
  const double per_step = length_.episodes / static_cast<double>(length_.steps);
  if (batches_wait) {
    // The servers then run only as many episodes as keep up with the trainer.
    const double load = per_step / step_s / static_cast<double>(counts.servers);
    const double free_share = 1 - load * PerTokenSeconds(server_, episode_.work);
    const double needed = per_step / step_s * episode_.work.reply_tokens * server_.empty_step_s;
    if (free_share > 0) running = std::min(running, needed / free_share);
  }
  // By Little's law, an episode runs for `running / per_step` steps. It then waits for the slowest
  // episode of its group, and for its batch.
  const double spread = stage_.rates.reply_deviation / stage_.rates.reply_tokens *
                        std::sqrt((1 - kVarianceBetweenTasks) / episode_.replies);
  const double slowest_over_mean = 1 + spread * ExpectedNormalMaximum(algorithm.group);
  return slowest_over_mean * running / per_step + (batches_wait ? kMaxFinishedBatches : 0.5);
}

StageForecast Forecaster::For(const RoleCounts& counts) const {
  const RunSpec& spec = stage_.spec;
  const PlanRates& rates = stage_.rates;
  const auto steps = static_cast<double>(length_.steps);
  const double per_step = length_.episodes / steps;
  const bool samples = spec.algorithm.objective != Objective::kSupervised;
  const bool evaluates = spec.conversations.empty();

  RoleWork training;
  if (samples) training.Add(length_.episodes, episode_.work);
  training.evaluations = evaluates ? length_.episodes * episode_.work.evaluations : 0;
  training.training_s = steps * length_.trained_per_step * episode_.trained_tokens *
                        TrainingPasses(spec.algorithm) / rates.train_tokens_per_s;
  if (evaluates) training.Add(1, TrainingTaskWork(counts));
  const RoleSeconds least = Least(counts, training);
  const double train_s = least.trainer / steps;
  const double reload_s = samples ? rates.reload_s : 0;

  const auto sequences = static_cast<int>(std::ceil(sequences_));
  const int64_t room = counts.servers * (sequences + QueueMargin(sequences));
  StageForecast forecast{.staleness_limit = StalenessLimit(spec, ClusterRoom{room}, 0)};
  const double batches = std::min(forecast.staleness_limit + 1.0, steps);
  const double window = batches * spec.algorithm.batch_episodes;
  const double running = std::min({static_cast<double>(room), window, length_.episodes});
  const double episode_s = least.servers / length_.episodes;

  // The first batch needs its share of the running episodes, and at least one whole episode.
  const double first_s =
      evaluates ? std::max(FinishingSeconds(counts, 1), std::max(running, per_step) * episode_s)
                : 0;
  const double last_s = samples ? FinishingSeconds(counts, running) : 0;

  const int64_t rounds = ValidationRoundCount(spec, length_.steps);
  const double round_episodes =
      rounds > 0 ? static_cast<double>(stage_.validation_tasks * spec.validation->samples) : 0;
  RoleWork round_work;
  round_work.Add(round_episodes, episode_.work);
  // The first round prepares its tasks and builds their baselines, and times no kernel again.
  RoleWork first_round_work = round_work;
  first_round_work.new_tasks = rounds > 0 ? static_cast<double>(stage_.validation_tasks) : 0;
  if (BuildsBaselines(spec, ValidationGroup(1, 0)))
    first_round_work.baseline_builds = first_round_work.new_tasks;
  const RoleSeconds first_round = Least(counts, first_round_work);
  round_work.evaluations *= kEvaluationsPerValidationTurn;
  const RoleSeconds round = Least(counts, round_work);
  const double round_s = rounds > 0 ? FinishingSeconds(counts, round_episodes) : 0;
  const double retiming_s = round.evaluators * (1 - 1 / kEvaluationsPerValidationTurn);
  const double inner_rounds = std::max(static_cast<double>(rounds) - 2, 0.0);
  // The last round runs alone. With full weights, so does the first.
  const double closing_s = round_s + retiming_s;
  const double opening_s =
      std::max({ValidatesBesideTraining(spec) ? first_round.servers : round_s,
                first_round.evaluators, ValidatesBesideTraining(spec) ? 0 : first_round.builders});
  // With full weights, the learner waits for a round, while the servers sample the next batches.
  double trainer_wait_s = 0, servers_wait_s = round.servers;
  if (rounds > 0 && !ValidatesBesideTraining(spec)) {
    const double ahead = std::min<double>(kMaxFinishedBatches, forecast.staleness_limit) * per_step;
    trainer_wait_s = round_s + retiming_s;
    servers_wait_s = std::max(round.servers, trainer_wait_s - (ahead + running / 2) * episode_s);
    servers_wait_s = std::max(servers_wait_s, SamplingSeconds(counts, round_episodes + ahead) +
                                                  retiming_s - ahead * episode_s);
  }

  const std::array<std::pair<double, std::string_view>, 4> roles = {{
      {least.servers - running * episode_s + last_s + train_s + steps * reload_s +
           inner_rounds * servers_wait_s,
       "sampling"},
      {first_s + least.trainer + inner_rounds * trainer_wait_s, "training"},
      {(evaluates ? FinishingSeconds(counts, 1) : 0) + least.evaluators + train_s +
           inner_rounds * round.evaluators,
       "evaluation"},
      {least.builders + train_s, "baselines"},
  }};
  const auto& [roles_s, role] =
      *std::ranges::max_element(roles, {}, &std::pair<double, std::string_view>::first);
  double seconds = roles_s;
  if (evaluates && forecast.staleness_limit == 0) {
    // The roles take turns. A group's replacement starts when that group has ended.
    const double batch = std::min(window, per_step);
    const double sampling_s = FinishingSeconds(counts, batch) +
                              (per_step > batch ? FinishingSeconds(counts, per_step - batch) : 0);
    seconds = std::max(seconds, steps * (sampling_s + train_s + reload_s) +
                                    inner_rounds * std::max(trainer_wait_s, round.servers));
  } else if (samples && steps > batches) {
    const double step_s =
        std::max({least.servers / steps + reload_s, train_s, least.evaluators / steps});
    seconds += (steps - 1) * StallSeconds(counts, batches, step_s, train_s + batches * reload_s);
  }
  forecast.bottleneck = seconds > kNotableStall * roles_s ? "staleness" : role;
  if (inner_rounds > 0 && ValidatesBesideTraining(spec)) {
    // The learner waits if kMaxOpenRounds are open when the next is due. A round's slowest episode
    // starts halfway through its admission on average, and the other tasks are compared meanwhile.
    const double interval = spec.validation->every_steps;
    const double slowest_s =
        EpisodeSeconds(counts, LongestEpisodeTokens(round_episodes, spec.validation->samples),
                       round_episodes + interval * per_step);
    const double open_s = round.servers / 2 + slowest_s;
    constexpr auto kOpen = static_cast<double>(kMaxOpenRounds);
    const double interval_s = seconds * interval / steps;
    const double waits_s =
        std::max(inner_rounds - kOpen, 0.0) * std::max(open_s / kOpen - interval_s, 0.0) +
        std::max(std::max(open_s, first_round.builders) - opening_s - first_s - kOpen * interval_s,
                 0.0);
    if (seconds + waits_s > kNotableStall * seconds) forecast.bottleneck = "validation";
    seconds += waits_s;
  }
  forecast.seconds = opening_s + seconds + closing_s;
  forecast.steps_s = seconds;
  const double to_first_step_s = steps > 1 ? std::min(first_s + train_s, seconds) : seconds;
  forecast.first_step_s = opening_s + to_first_step_s;
  forecast.later_step_s = (seconds - to_first_step_s) / std::max(steps - 1, 1.0);
  if (!evaluates) forecast.bottleneck = "training";
  const double later_rounds = std::max(static_cast<double>(rounds) - 1, 0.0);
  RoleWork all = training;
  all.Add(1, first_round_work);
  all.Add(later_rounds, round_work);
  forecast.busy = Least(counts, all);
  // The episodes of the first steps cannot be as old as later ones.
  const double age =
      std::min<double>(samples ? MeanAge(counts, seconds / steps, running, role == "training") : 0,
                       std::min<double>(forecast.staleness_limit, steps - 1));
  forecast.mean_age = age * (1 - (age + 1) / (2 * steps));
  forecast.compiler_cores =
      (all.evaluations * rates.compile_s + all.baseline_builds * rates.baseline_s) /
      forecast.seconds;
  return forecast;
}

}  // namespace warpsmith
