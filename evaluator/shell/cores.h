// Which cores belong to whom: the host device's lane (oracle and runner) is in the last half of
// those that this process may use, at least one; everything else runs on the rest. With one core
// they share.
#pragma once

#include <vector>

namespace warpsmith {

struct CorePlan {
  std::vector<int> lane;
  std::vector<int> rest;
};

// One of `count` workers that divide a node's GPUs, cores and memory equally.
struct NodeShare {
  int index = 0;
  int count = 1;
};

// Returns the share's consecutive part of `items`. The sizes of two parts differ by at most one.
[[nodiscard]] std::vector<int> PartOf(const std::vector<int>& items, NodeShare share);
// Returns the share's part of the allowed cores, or all of them if a part would have only one.
[[nodiscard]] std::vector<int> CoresOf(NodeShare share);

// The cores that this process may run on, ascending.
std::vector<int> AllowedCores();
CorePlan SplitCores(const std::vector<int>& cores);
// Returns at most `count` consecutive cores. Processes with different `choice`s spread over all.
[[nodiscard]] std::vector<int> SomeOf(const std::vector<int>& cores, int count, int choice);
// This thread and those it starts later run there. Best effort.
void StayOn(const std::vector<int>& cores);

}  // namespace warpsmith
