// Rewrites see the masks in the reference, but not an input that is drawn as a triangle. A sum does
// not move through padded pooling or batch statistics. Folded weights are recomputed in every call.
// A task with `propagate_nan` keeps the zeros of diagonal and triangular products.
#include "generator/fusion/rewrites.h"

#include "generator/fusion/algebra/algebra.h"
#include "generator/fusion/algebra/rewrite_passes.h"

namespace warpsmith::fusion {
namespace {

bool HasProductNode(const Graph& graph) {
  for (NodeId id = 0; id < graph.size(); ++id)
    if (IsProductNode(graph[id])) return true;
  return false;
}

}  // namespace

Graph ApplyRewrites(const Graph& graph, Choices& choices, bool propagates_nan) {
  // The passes count the users of a node, so dead nodes go first.
  Graph rewritten = Transform(graph, nullptr);
  for (const auto pass :
       {ScaleByDiagonals, MoveSumsThroughProducts, SplitTriangularProducts, FoldIntoWeights}) {
    const bool skips_zeros = pass == ScaleByDiagonals || pass == SplitTriangularProducts;
    if (HasProductNode(rewritten) && !(skips_zeros && propagates_nan))
      rewritten = pass(rewritten, choices);
  }
  return FoldConstants(rewritten, choices);
}

}  // namespace warpsmith::fusion
