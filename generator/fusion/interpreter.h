// A slow reference interpreter of graphs, for tests. Pure.
//
// Every value is a double. Floating-point nodes are not rounded to their dtype, and integer nodes
// truncate and wrap as in C.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "generator/fusion/graph.h"

namespace warpsmith::fusion {

// Row-major elements by the name of an input or output. A scalar has one element.
using Tensors = std::map<std::string, std::vector<double>>;

// Returns the graph's outputs. kInvalidInput names an input that is missing or has the wrong size,
// a node whose operands do not fit it, or an output that depends on an out-of-bounds element.
[[nodiscard]] Result<Tensors> Interpret(const Graph& graph, const Dims& dims,
                                        const Tensors& inputs);

// Returns values for the graph's inputs and scalars: floating-point numbers in [-1, 1), and 0 or 1
// for the other dtypes.
Tensors RandomInputs(const Graph& graph, const Dims& dims, uint64_t seed);

}  // namespace warpsmith::fusion
