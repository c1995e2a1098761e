// Finds the memory layout behind a node. Buffers are contiguous, so a channels-last or transposed
// tensor is a view, or an element-wise function of views. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "generator/fusion/graph.h"
#include "generator/fusion/target.h"

namespace warpsmith::fusion {

// Returns the axis along which the largest buffer behind a node is adjacent, if there is one.
[[nodiscard]] std::optional<size_t> AdjacentAxis(const Graph& graph, NodeId id,
                                                 const Target& target);

// Returns the order for `Graph::Permute` that moves axis `from` to position `to`.
[[nodiscard]] std::vector<size_t> MovedAxis(size_t rank, size_t from, size_t to);

// Returns an equal node whose buffer has `axis` as its last axis.
[[nodiscard]] NodeId StoredWithAxisLast(Graph& graph, NodeId id, size_t axis);

// Reorders the axes of each long reduction, so that its innermost loop reads adjacent elements.
[[nodiscard]] Graph ReduceInMemoryOrder(const Graph& graph, const Target& target);

}  // namespace warpsmith::fusion
