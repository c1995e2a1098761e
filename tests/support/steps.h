// Test support: episodes whose every candidate was judged at once, so that turn t is steps 2t and
// 2t+1.
#pragma once

#include <utility>

#include "common/model/episodes/trajectory.h"

namespace warpsmith {

inline Generation& MoveOf(Trajectory& trajectory, size_t turn = 0) {
  return std::get<Generation>(trajectory.steps.at(2 * turn));
}
inline Judged& JudgedOf(Trajectory& trajectory, size_t turn = 0) {
  return std::get<Judged>(trajectory.steps.at(2 * turn + 1));
}
inline void AddTurn(Trajectory& trajectory, Generation move, Outcome outcome, double reward = 0) {
  trajectory.steps.push_back(std::move(move));
  Judged judged{.reward = reward};
  judged.evaluation.outcome = std::move(outcome);
  trajectory.steps.push_back(std::move(judged));
}

}  // namespace warpsmith
