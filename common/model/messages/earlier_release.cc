#include "common/model/messages/earlier_release.h"

#include <utility>

namespace warpsmith {

void UseSteps(Trajectory& trajectory) {
  for (Turn& turn : std::exchange(trajectory.turns, {})) {
    Action& action = turn.action;
    trajectory.steps.push_back(Generation{.ids = std::move(action.ids),
                                          .log_probs = std::move(action.log_probs),
                                          .mask = std::move(action.mask),
                                          .versions = {{0, action.version}},
                                          .next = Candidate{std::move(action.text)}});
    trajectory.steps.push_back(Judged{.evaluation = std::move(turn.evaluation),
                                      .reward = turn.reward,
                                      .reward_version = turn.reward_version});
  }
}

}  // namespace warpsmith
