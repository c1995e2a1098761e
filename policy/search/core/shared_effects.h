// The evidence that the tasks of a run have gathered on one model of device. Pure.
//
// Tasks are similar if the heuristic takes decisions of the same names for them. A task's prior
// counts similar tasks fully, and the same kind of decision in any other task at a discount. The
// typical size of a parameter's effects is learned too, so that inert parameters get few trials.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "generator/fusion/choices.h"
#include "policy/search/core/effect_model.h"

namespace warpsmith::search {

class SharedEffects {
 public:
  // Adds a task with the heuristic's decisions, and returns its number.
  size_t AddTask(std::span<const fusion::Decision> decisions);
  // Replaces the task's contribution.
  void Publish(size_t task, std::span<const Sample> samples);
  // Returns the evidence of the other tasks, and the deviation that all tasks have shown.
  [[nodiscard]] Belief PriorFor(size_t task, const Feature& feature) const;

 private:
  using Table = std::map<uint64_t, Evidence>;
  struct Tables {
    Table by_id, by_kind;
    Table squares;  // The squared effects by parameter, scaled to whole decisions.
  };
  struct Contributor {
    uint64_t structure = 0;
    Tables own;
  };

  void Count(const Contributor& task, double sign);
  [[nodiscard]] double DeviationOf(const Feature& feature) const;

  std::vector<Contributor> tasks_;
  std::map<uint64_t, Table> by_structure_;
  Table by_kind_, squares_;
};

}  // namespace warpsmith::search
