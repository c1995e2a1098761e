// The sequences of decisions that a search has already taken. Pure.
//
// The generator's next decision depends only on the earlier ones, so its space is a tree. A path is
// the positions of the values taken, and it is closed when every candidate below it is explored.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <vector>

#include "generator/fusion/choices.h"

namespace warpsmith::search {

using Path = std::vector<int32_t>;

Path PathOf(std::span<const fusion::Decision> decisions);

class ExploredPaths {
 public:
  // Records the decisions of one complete or refused candidate.
  void Add(std::span<const fusion::Decision> decisions);
  // Returns the positions, below `count`, that lead from a path to an unexplored candidate.
  [[nodiscard]] std::vector<size_t> OpenValues(Path path, size_t count) const;
  [[nodiscard]] bool exhausted() const { return closed_.contains({}); }

 private:
  std::set<Path> closed_;
};

}  // namespace warpsmith::search
