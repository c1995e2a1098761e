#include "learner/core/imitation.h"

#include <algorithm>
#include <optional>

#include "common/model/episodes/agent_steps.h"
#include "common/model/outcomes/outcome.h"

namespace warpsmith {
namespace {

constexpr double kLeastImprovement = 1.1;  // A screening's noise stays below this ratio.

std::vector<TurnCredit> ChooseInEpisode(const Algorithm& algorithm, const Steps& steps) {
  std::vector<TurnCredit> credit;
  std::vector<size_t> pending;  // the usable generations since the last evaluation
  const Generation* last = nullptr;
  std::optional<double> best;
  bool is_agent = false;
  // A reply that was cut off would teach the model never to end one.
  const auto is_complete = [&] { return last->stop == GenerationStop::kDone; };
  for (const Step& step : steps) {
    if (const auto* generation = std::get_if<Generation>(&step)) {
      is_agent = IsAgentAction(*generation);
      // The credit has one entry for each of SampledTurnsOf(steps).
      if (is_agent && (last != nullptr || !std::holds_alternative<Candidate>(generation->next)))
        continue;
      last = generation;
      credit.emplace_back();
    } else if (last == nullptr) {
      continue;
    } else if (const auto* call = std::get_if<ToolCall>(&step)) {
      if (!call->failed && HasChoices(*last) && is_complete()) pending.push_back(credit.size() - 1);
    } else if (const auto* judged = std::get_if<Judged>(&step)) {
      if (is_complete()) pending.push_back(credit.size() - 1);
      const double speedup = SpeedupOf(judged->evaluation.outcome);
      if (IsCorrect(judged->evaluation.outcome)) {
        // An agent's answer need not come from its last reply.
        if (IsTrainable(TurnView{last, judged}) && (is_agent || is_complete()) &&
            judged->reward >= algorithm.min_reward &&
            (!best || speedup > kLeastImprovement * *best))
          for (const size_t kept : pending) credit[kept] = {.trainable = true, .advantage = 1};
        best = std::max(best.value_or(0), speedup);
      }
      pending.clear();
    }
  }
  return credit;
}

}  // namespace

std::vector<std::vector<TurnCredit>> ChooseImitated(const Algorithm& algorithm,
                                                    std::span<const Trajectory> batch) {
  std::vector<std::vector<TurnCredit>> credit;
  for (const Trajectory& trajectory : batch)
    credit.push_back(ChooseInEpisode(algorithm, trajectory.steps));
  return credit;
}

}  // namespace warpsmith
