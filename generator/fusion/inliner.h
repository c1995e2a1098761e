// Builds a group's scalar expressions by evaluating graph nodes at symbolic coordinates. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "generator/fusion/groups.h"

namespace warpsmith::fusion {

// Returns the coordinates in the operand of a reduction, scan or top-k for a row and a position in
// that row.
std::vector<Index> RowCoordinates(const Shape& operand, const std::vector<size_t>& axes,
                                  const Index& row, const Index& col);

// Returns the coordinates of the anchor's element that a thread of the group has computed.
std::vector<Index> AnchorCoordinates(const Graph& graph, const Group& group);

class Inliner {
 public:
  // The inliner loads the nodes in `buffers`, except for those in `computed`. It adds values and
  // variables to the group. All arguments outlive it.
  Inliner(const Graph& graph, const Target& target, const std::set<NodeId>& buffers,
          const std::set<NodeId>& computed, Group& group)
      : graph_(&graph),
        target_(&target),
        buffers_(&buffers),
        computed_(&computed),
        group_(&group) {}

  ValueId At(NodeId id, const std::vector<Index>& coordinates);

  // Returns the group's variable for a loop of this length within a row.
  static Index RowLoop(Group& group, const Index& length);

  // Returns the reductions and the anchor that the group computes once per row or element.
  [[nodiscard]] const std::set<NodeId>& fused() const { return fused_; }

 private:
  ValueId Compute(NodeId id, const std::vector<Index>& coordinates);
  ValueId Load(NodeId id, const std::vector<Index>& coordinates);
  ValueId View(const Node& view, const std::vector<Index>& coordinates);
  ValueId Branch(const Node& branch, const std::vector<Index>& coordinates);
  std::optional<ValueId> RowReduction(NodeId id, const std::vector<Index>& coordinates);
  std::optional<ValueId> Window(NodeId id, const std::vector<Index>& coordinates);

  const Graph* graph_;
  const Target* target_;
  const std::set<NodeId>* buffers_;
  const std::set<NodeId>* computed_;
  Group* group_;
  std::map<std::pair<NodeId, std::string>, ValueId> known_;
  std::set<NodeId> fused_;
};

}  // namespace warpsmith::fusion
