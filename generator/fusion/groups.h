// Fusion: divides a graph into kernels and library steps. Pure.
//
// Element-wise nodes and views are inlined into their users. A reduction joins its user's kernel
// when every row of that kernel needs exactly its own result, as in softmax and normalizations. A
// scan, a top-k or a tiled product is the anchor of a kernel, which also computes the anchor's
// operands and its epilogue. Every other result goes through a buffer.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "generator/fusion/choices.h"
#include "generator/fusion/graph.h"
#include "generator/fusion/target.h"
#include "generator/fusion/values.h"

namespace warpsmith::fusion {

// The default schedule of a row kernel can keep this many float32 values between its passes.
constexpr int64_t kLongestCachedRow = 8192;

struct Store {
  NodeId node = 0;
  Index offset;
  ValueId value = 0;
  Index loop;  // The variable of the loop within a row, or 0 for one element per row.
  // The node is a kColumnSums, and the value is a term of the sum for its column.
  bool sums_rows = false;
};

// A group's variables:
//   kLoops   `row`, `part` where the reduction is split, and one variable per length of a row
//   kScan    `row`, `col`
//   kTopK    `row`, `col` in the operand, `rank` in the stores
//   kMatmul  `batch`, `m`, `n`, `k` in the operands, and `part`
struct Group {
  enum class Kind : uint8_t { kLoops, kScan, kTopK, kMatmul, kLibrary };

  Kind kind = Kind::kLoops;
  NodeId anchor = 0;          // For kLoops, the last node that the group stores.
  bool reduces_rows = false;  // A kLoops group may compute reductions once per row.
  std::map<std::string, Index> extents;
  Values values;
  std::vector<ValueId> operands;  // Of the anchor.
  std::vector<Store> stores;

  // Returns one of the group's variables, or 0 if its extent is 1.
  [[nodiscard]] Index Variable(const std::string& name) const;
  // Returns the operands and the stored values.
  [[nodiscard]] std::vector<ValueId> Roots() const;
  [[nodiscard]] std::vector<NodeId> Reads(const Graph& graph) const;
  [[nodiscard]] std::vector<NodeId> Writes() const;
  [[nodiscard]] Group Substitute(const std::map<std::string, Index>& replacements) const;
};

struct Fused {
  Graph graph;                // Each output has a node of its own, which one group writes.
  std::vector<Group> groups;  // In the order of execution.
};

// The graph has been through ChooseProductMethods.
Fused Fuse(const Graph& graph, const Target& target, Choices& choices);

}  // namespace warpsmith::fusion
