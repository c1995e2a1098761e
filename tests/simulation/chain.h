// What holds an episode's steps together in a simulation: a pretended policy writes into each of
// its moves a number that follows from every step that it was told before, and what it was asked
// with. Whoever has the steps can see whether each move was made after exactly those that stand
// before it, for the right task and from the right seed.
#pragma once

#include <bit>
#include <cstdint>
#include <string>

#include "common/base/random.h"
#include "common/model/episodes/trajectory.h"

namespace warpsmith::sim {

class Chain {
 public:
  void Add(const Step& step) { value_ = MixSeed({value_, NumberOf(step)}); }
  // What the next move has to say.
  std::string Text(uint64_t seed, const TaskId& task) const {
    return std::to_string(value_) + " " + std::to_string(seed) + " " + task.value();
  }

 private:
  static uint64_t NumberOf(const Step& step) {
    if (const auto* generation = std::get_if<Generation>(&step))
      return std::stoull(generation->text) + generation->next.index();
    if (const auto* judged = std::get_if<Judged>(&step))
      return std::bit_cast<uint64_t>(judged->reward) + judged->evaluation.outcome.index();
    return std::get<ToolCall>(step).result.size();
  }

  uint64_t value_ = 1;
};

}  // namespace warpsmith::sim
