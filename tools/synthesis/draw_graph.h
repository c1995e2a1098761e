// Draws random typed graphs.
#pragma once

#include "common/base/random.h"
#include "tools/synthesis/typed_graph.h"

namespace warpsmith::synthesis {

constexpr size_t kMaxOperators = 5;

// Returns a graph of one to kMaxOperators operators. It depends only on the random stream.
[[nodiscard]] TypedGraph DrawGraph(Random& random);

}  // namespace warpsmith::synthesis
