// The guarantees of validation: a round is sampled from one version of the weights, its scores are
// those of its stored steps, its gain and the best checkpoint rest on kernels that were timed
// together, and the learner keeps the checkpoint that the coordinator names.
#include "common/model/runs/validation.h"

#include <algorithm>
#include <cmath>

#include "tests/simulation/world.h"

namespace warpsmith::sim {
namespace {

// Returns whether the round has a result or a masked evaluation for each of its turns, and whether
// its scores follow from them.
bool ScoresMatchSteps(const Disk& disk, const RunSnapshot& run, const ValidationRound& round) {
  const RunSpec& spec = disk.durable.runs.at(run.added.run);
  const auto samples = static_cast<uint32_t>(spec.validation->samples);
  const auto tasks = static_cast<uint32_t>(spec.suites.back().tasks.size());
  int64_t evaluations = 0;
  double rewards = 0;
  for (uint32_t episode = 0; episode < tasks * samples; ++episode) {
    const TrajectoryId id{run.added.run, ValidationGroup(round.number, episode / samples),
                          episode % samples};
    for (const Step& step : disk.image.Steps({id, 0}, kMaxSteps).steps)
      if (const auto* judged = std::get_if<Judged>(&step);
          judged != nullptr && IsRewarded(judged->evaluation.outcome)) {
        ++evaluations;
        rewards += judged->reward;
      }
  }
  const bool estimated =
      round.estimates && std::abs(round.estimates->mean_reward.value_or(ScoreFigure{}).value -
                                  round.mean_reward) < 1e-6;
  return estimated && round.finished_episodes == int64_t{tasks} * samples &&
         round.evaluations == evaluations &&
         std::abs(round.mean_reward * static_cast<double>(evaluations) - rewards) < 1e-6;
}

// All kernels are equally fast when one attempt times them (SimWorker), but the load differs
// between attempts and between episodes. Any other gain than 1 therefore mixes timings.
bool GainIsTimedTogether(const ValidationRound& round) {
  const std::optional<ScoreFigure> gain = round.estimates.value_or(ValidationEstimates{}).gain;
  return !gain || std::abs(gain->value - 1) < 1e-6;
}

// Returns whether the round took the best checkpoint exactly if its new timings earned more.
bool BestFollowsNewTimings(const ValidationRound& round) {
  const auto difference = round.estimates.value_or(ValidationEstimates{}).reward_over_best;
  if (!difference || round.masked_evaluations > round.evaluations) return true;
  return (round.best_round == round.number) == (difference->value > 1e-9);
}

}  // namespace

void Invariants::SampledFromItsRound(const Coordinator& core, const StepsAccepted& accepted) {
  const TrainingRun& run = core.runs().at(accepted.id.run);
  const ValidationRound* round = run.validation.RunningRoundOf(accepted.id.group);
  // The same step of the coordinator may have ended the round.
  if (round == nullptr) return;
  for (const Step& step : accepted.steps)
    if (const auto* move = std::get_if<Generation>(&step))
      for (const VersionSpan& span : move->versions)
        Check(span.version >= round->version && span.version.step == round->version.step &&
                  run.line.Lag(round->version).has_value(),
              "episode " + ToString(accepted.id) + ": sampled from " + ToString(span.version) +
                  " in the validation round of " + ToString(round->version));
}

void Invariants::VerdictIsDurable(const WeightsValidated& verdict) {
  const auto rounds = disk_.durable.validations.find(verdict.run);
  Check(rounds != disk_.durable.validations.end() && rounds->second.contains(verdict.round) &&
            rounds->second.at(verdict.round).state == ValidationState::kComplete,
        "a learner goes on only when its validation round is complete and durable");
}

void World::CheckValidationRounds(const RunSnapshot& run, const SimLearner::RunDisk& learner,
                                  const std::function<bool(const PolicyVersion&)>& on_line) {
  const std::string name = "run " + std::to_string(run.added.run.value()) + ": ";
  std::vector<ValidationRound> rounds = run.validations;
  std::erase_if(rounds,
                [](const auto& round) { return round.state != ValidationState::kComplete; });
  const auto every = static_cast<uint64_t>(run.added.spec.validation->every_steps);
  for (uint64_t step = 0; step <= learner.newest.step; ++step) {
    const auto validates = [&](const ValidationRound& round) {
      return round.version.step == step && on_line(round.version);
    };
    if ((step % every == 0 || step == learner.newest.step) &&
        std::ranges::none_of(rounds, validates))
      invariants_.Broken(name + "step " + std::to_string(step) + " was not validated");
  }
  for (const ValidationRound& round : rounds) {
    const std::string which = name + "round " + std::to_string(round.number) + ": ";
    if (!ScoresMatchSteps(disk_, run, round))
      invariants_.Broken(which + "its scores are not those of its steps");
    if (!GainIsTimedTogether(round))
      invariants_.Broken(which + "its gain compares kernels that were not timed together");
    if (!BestFollowsNewTimings(round))
      invariants_.Broken(which + "other timings than the paired ones chose the best checkpoint");
  }
  if (!rounds.empty() && rounds.back().best_round != learner.best_round)
    invariants_.Broken(name + "the learner keeps another checkpoint than that of the best round");
}

}  // namespace warpsmith::sim
