// Assigns a graph to the training set or to a test set. The assignment depends on nothing but the
// canonical graph, so the test sets of one seed are also disjoint from the training set of another.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "tools/synthesis/canonical_graph.h"

namespace warpsmith::synthesis {

enum class Split : uint8_t { kTrain, kTest, kPairs };
constexpr std::array kSplits = {Split::kTrain, Split::kTest, Split::kPairs};

// Returns "train", "test" or "pairs".
[[nodiscard]] const char* SplitName(Split split);

// Returns whether no training task may feed a result of `producer` to `consumer`. This holds for
// one in 50 pairs of canonical names.
[[nodiscard]] bool IsHeldOutPair(std::string_view producer, std::string_view consumer);

// A graph with a held-out pair belongs to kPairs. Of the others, one in 20 belongs to kTest.
[[nodiscard]] Split SplitOf(const CanonicalGraph& graph);

}  // namespace warpsmith::synthesis
