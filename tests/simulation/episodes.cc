// What an episode holds, looked at when everything has ended: every move says what its policy was
// told and asked with (chain.h).
#include "tests/simulation/chain.h"
#include "tests/simulation/invariants.h"

namespace warpsmith::sim {
namespace {

// Whether an episode may end after this step.
bool EndsIt(const Step& last, int64_t evaluations, const EpisodePlan& plan) {
  if (const auto* move = std::get_if<Generation>(&last))
    return std::holds_alternative<EpisodeOver>(move->next);
  const auto* judged = std::get_if<Judged>(&last);
  if (judged != nullptr && IsInfrastructure(judged->evaluation.outcome)) return true;
  return evaluations == plan.turns;
}

}  // namespace

void Invariants::EveryEpisodeIsAsOrdered() {
  for (const auto& [id, plan] : disk_.durable.plans)
    if (const auto* episode = std::get_if<EpisodePlan>(&plan)) EpisodeIsAsOrdered(*episode);
}

void Invariants::EpisodeIsAsOrdered(const EpisodePlan& plan) {
  const std::string name = "episode " + ToString(plan.id) + ": ";
  const RunSpec& spec = disk_.durable.runs.at(plan.id.run);
  // A validation task has the seed of its group in the first round.
  const uint64_t group = plan.id.group.value();
  const uint64_t seed =
      MixSeed({spec.seed, IsValidationGroup(plan.id.group)
                              ? kFirstValidationGroup + group % kFirstValidationGroup
                              : group});
  Check(IsValidationGroup(plan.id.group) == plan.task.value().starts_with("unseen/"),
        name + "validation groups, and only they, have validation tasks");
  const std::vector<Step> steps = disk_.image.Steps({plan.id, 0}, kMaxSteps).steps;
  Chain chain;
  uint64_t moves = 0;
  int64_t evaluations = 0;
  for (const Step& step : steps) {
    if (const auto* move = std::get_if<Generation>(&step))
      Check(
          move->text == chain.Text(MixSeed({seed, uint64_t{plan.id.episode}, moves++}), plan.task),
          name + "a move was made after other steps, from another seed or for another task");
    if (const auto* judged = std::get_if<Judged>(&step)) {
      ++evaluations;
      Check(judged->evaluation.task == plan.task, name + "judged by another task");
      Check(!IsInfrastructure(judged->evaluation.outcome) || &step == &steps.back(),
            name + "it went on after a candidate that nobody could judge");
    }
    chain.Add(step);
  }
  if (disk_.durable.trajectories.contains(plan.id))
    Check(!steps.empty() && EndsIt(steps.back(), evaluations, plan),
          name + "it ended before its turns were over");
}

}  // namespace warpsmith::sim
