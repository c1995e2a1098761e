// Orders a group's reductions and stores into passes over a row. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "generator/fusion/groups.h"

namespace warpsmith::fusion {

// A sum of exp(x - max(x)), which is rescaled while its maximum is still growing.
struct RescaledSum {
  ValueId id = 0;
  ValueId maximum = 0;
  bool finite_shift = false;  // Zero replaces an infinite maximum, as in `logsumexp`.
};

// One loop over a row. Its reductions depend only on those of earlier passes.
struct RowPass {
  std::string variable;  // Empty if the loop has one iteration.
  bool partial = false;
  std::vector<ValueId> reductions;
  // The sums of an online softmax, by the id of their maximum, which is among `reductions`.
  std::map<ValueId, std::vector<RescaledSum>> rescaled_sums;
  std::vector<Store> stores;
  std::vector<Store> column_sums;

  // Returns the most iterations that a block has in a timed case.
  [[nodiscard]] int64_t Length(const Group& group, const Target& target) const;
  // Returns the values that each iteration computes.
  [[nodiscard]] std::vector<ValueId> Roots(const Values& values) const;
};

// Returns whether the group has a sum that online softmax can merge into its maximum's pass.
bool HasSoftmax(const Group& group);
// Returns the operands x and the powers exp(x - max(x)) of those sums.
std::set<ValueId> SoftmaxTerms(const Group& group);

// The passes with stores come last. Stores of one element per row are in no pass.
std::vector<RowPass> RowPasses(const Group& group, bool online_softmax);
std::vector<Store> RowStores(const Group& group);

}  // namespace warpsmith::fusion
