// Gathers and pooling windows of up to 128 elements are inlined like element-wise nodes. Outputs
// that read the same data share a kernel. Temps are reused after their last reader. An in-place
// output is written directly if each thread reads only the elements that it writes, and is
// otherwise copied from a temp.
#include "generator/fusion/groups.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <ranges>
#include <set>
#include <utility>

#include "common/base/check.h"
#include "common/suite/task_shapes.h"
#include "generator/fusion/algebra/algebra.h"
#include "generator/fusion/inliner.h"
#include "generator/fusion/operations.h"
#include "generator/fusion/passes.h"

namespace warpsmith::fusion {
namespace {

bool IsLibraryStep(const Node& node) { return node.op != LibraryOp::kNone; }

bool IsAnchor(const Node& node) {
  return !IsLibraryStep(node) &&
         (node.kind == Node::Kind::kReduce || node.kind == Node::Kind::kScan ||
          node.kind == Node::Kind::kTopK || node.kind == Node::Kind::kMatmul);
}

// A group under construction, with the nodes that it computes once.
struct Draft {
  Group group;
  std::set<NodeId> fused;
};

// Forms groups from the outputs backwards. Each group adds the nodes that it loads to the buffers.
class Fuser {
 public:
  Fuser(const Graph& graph, const Target& target, std::set<NodeId> buffers, std::set<NodeId> alone)
      : graph_(&graph), target_(&target), buffers_(std::move(buffers)), alone_(std::move(alone)) {
    for (const NodeId id : buffers_)
      if (graph[id].kind != Node::Kind::kInput) pending_.insert(id);
  }

  std::vector<Group> Run() {
    std::vector<Group> groups;
    while (!pending_.empty()) {
      const NodeId root = NextRoot();
      groups.push_back(IsLibraryStep(At(root))
                           ? Group{.kind = Group::Kind::kLibrary, .anchor = root}
                           : Form(root));
      for (const NodeId written : groups.back().Writes()) pending_.erase(written);
      for (const NodeId read : groups.back().Reads(*graph_))
        if (buffers_.insert(read).second) pending_.insert(read);
    }
    std::ranges::reverse(groups);
    return groups;
  }

 private:
  [[nodiscard]] const Node& At(NodeId id) const { return (*graph_)[id]; }

  // Returns the pending node whose group runs last. Partial results can share a kernel only when
  // the readers of all of them have groups. Other nodes can join column sums only if those go
  // first.
  [[nodiscard]] NodeId NextRoot() const {
    const auto is_sums = [&](NodeId id) { return At(id).kind == Node::Kind::kColumnSums; };
    std::vector<NodeId> sums;
    std::ranges::copy_if(pending_, std::back_inserter(sums), is_sums);
    if (sums.empty() && At(*pending_.rbegin()).parts == 1) return *pending_.rbegin();
    std::vector<bool> needed(graph_->size());
    for (NodeId id = graph_->size(); id-- > 0;)
      if (needed[id] || pending_.contains(id))
        for (const NodeId operand : At(id).operands) needed[operand] = true;
    const auto can_wait = [&](NodeId id) {
      const Index elements = Product(At(id).shape);
      return CanJoin(id) && std::ranges::any_of(sums, [&](NodeId other) {
               const Shape& matrix = At(At(other).operands[0]).shape;
               return (elements == Product(matrix) || elements == matrix[0]) &&
                      !DependsOn(*graph_, id, other);
             });
    };
    for (const NodeId id : pending_ | std::views::reverse)
      if (!needed[id] && !is_sums(id) && At(id).parts == 1 && !can_wait(id)) return id;
    for (const NodeId id : pending_ | std::views::reverse)
      if (!needed[id] && At(id).parts > 1) return id;
    return needed[sums.back()] ? *pending_.rbegin() : sums.back();
  }

  Group Form(NodeId root) {
    for (const NodeId anchor : NearestAnchors(root)) {
      Group empty = EmptyGroup(anchor);
      for (const Store& store : Placements(empty, anchor, root)) {
        auto draft = Complete(empty, store, anchor);
        if (draft && (store.sums_rows || draft->fused.contains(anchor)) &&
            !IsSharedAnchor(*draft, anchor))
          return std::move(draft->group);
      }
    }
    const Group plain{.anchor = root, .extents = {{"row", Product(At(root).shape)}, {"part", 1}}};
    auto draft = Complete(plain, {.node = root, .offset = plain.Variable("row")}, root);
    CHECK(draft.has_value(), "a node without an anchor is element-wise or a window");
    return std::move(draft->group);
  }

  // Returns the reductions and other anchors that the root could fuse, nearest first.
  [[nodiscard]] std::vector<NodeId> NearestAnchors(NodeId root) const {
    if (At(root).kind == Node::Kind::kColumnSums) return {root};
    constexpr size_t kMostTried = 4;
    const int64_t elements = target_->Typical(Product(At(root).shape));
    std::vector<NodeId> anchors;
    std::set<NodeId, std::greater<>> open = {root};
    while (!open.empty() && anchors.size() < kMostTried) {
      const NodeId id = open.extract(open.begin()).value();
      const Node& node = At(id);
      const bool partial = node.parts > 1 || node.kind == Node::Kind::kColumnSums;
      if (id != root && ((buffers_.contains(id) && !CanJoin(id)) || partial)) continue;
      const bool inlined = node.kind == Node::Kind::kReduce && IsWindow(*graph_, node) &&
                           elements <= target_->Typical(Product(node.shape));
      if (IsAnchor(node) && !inlined)
        anchors.push_back(id);
      else
        open.insert(node.operands.begin(), node.operands.end());
    }
    return anchors;
  }

  [[nodiscard]] bool CanJoin(NodeId id) const {
    return pending_.contains(id) && !IsLibraryStep(At(id)) && !alone_.contains(id);
  }

  [[nodiscard]] Group EmptyGroup(NodeId id) const {
    const Node& anchor = At(id);
    const Shape& operand = At(anchor.operands[0]).shape;
    Group group{.anchor = id, .extents = {{"part", anchor.parts}}};
    if (anchor.kind == Node::Kind::kMatmul) {
      group.kind = Group::Kind::kMatmul;
      group.extents.insert({{"batch", operand.size() == 3 ? operand[0] : 1},
                            {"m", operand[operand.size() - 2]},
                            {"n", At(anchor.operands[1]).shape.back()},
                            {"k", operand.back()}});
      return group;
    }
    Index rows = 1;
    for (size_t i = 0; i < operand.size(); ++i)
      if (!std::ranges::binary_search(anchor.axes, i)) rows = rows * operand[i];
    group.extents.insert({{"row", rows}, {"col", Product(ReducedShape(*graph_, anchor))}});
    group.reduces_rows =
        anchor.kind == Node::Kind::kReduce || anchor.kind == Node::Kind::kColumnSums;
    if (anchor.kind == Node::Kind::kScan) group.kind = Group::Kind::kScan;
    if (anchor.kind == Node::Kind::kTopK) {
      group.kind = Group::Kind::kTopK;
      group.extents["rank"] = anchor.shape[anchor.axes[0]];
    }
    return group;
  }

  // Returns the ways in which the group's threads can cover every element of a node once.
  std::vector<Store> Placements(Group& group, NodeId anchor_id, NodeId id) const {
    const Node& anchor = At(anchor_id);
    const Index elements = Product(At(id).shape);
    std::vector<Store> stores;
    if (At(id).kind == Node::Kind::kColumnSums) {
      if (anchor.kind == At(id).kind && anchor.shape == At(id).shape &&
          At(anchor.operands[0]).shape == At(At(id).operands[0]).shape)
        stores.push_back({.node = id, .loop = group.Variable("col"), .sums_rows = true});
      return stores;
    }
    if (group.kind != Group::Kind::kLoops) {
      if (elements != Product(anchor.shape)) return stores;
      std::vector<Index> coordinates = AnchorCoordinates(*graph_, group);
      stores.push_back({.node = id, .offset = Linearize(coordinates, anchor.shape)});
      if (group.kind != Group::Kind::kScan) return stores;
      // A reversed scan stores its results in the opposite order.
      const size_t axis = anchor.axes[0];
      coordinates[axis] = anchor.shape[axis] - 1 - coordinates[axis];
      stores.push_back({.node = id, .offset = Linearize(coordinates, anchor.shape)});
      return stores;
    }
    const Index row = group.Variable("row");
    const Index rows = group.extents.at("row");
    if (group.extents.at("part") != At(id).parts) return stores;
    if (elements == rows * At(id).parts)
      return {{.node = id, .offset = row * At(id).parts + group.Variable("part")}};
    const auto length = DivideExactly(elements, rows);
    if (!group.reduces_rows || At(id).parts > 1 || !length || HasTooFewRows(rows, *length))
      return stores;
    const Index col = Inliner::RowLoop(group, *length);
    const Shape& operand = At(anchor.operands[0]).shape;
    if (elements == Product(operand))
      stores.push_back(
          {id, Linearize(RowCoordinates(operand, anchor.axes, row, col), operand), 0, col});
    stores.push_back({id, row * *length + col, 0, col});
    return stores;
  }

  // One block per row would leave most multiprocessors idle.
  [[nodiscard]] bool HasTooFewRows(const Index& rows, const Index& length) const {
    constexpr int64_t kLongRow = 16384;
    return !target_->is_host() && target_->Typical(rows) < target_->device().sm_count &&
           target_->Typical(length) > kLongRow;
  }

  // Returns the group with this store, and with every pending node that gains from joining it.
  [[nodiscard]] std::optional<Draft> Complete(Group empty, const Store& first,
                                              NodeId anchor) const {
    std::vector<Store> stores = {first};
    std::optional<Draft> draft = Build(empty, stores);
    for (auto id = pending_.rbegin(); draft && id != pending_.rend(); ++id) {
      if (*id == first.node || !CanJoin(*id)) continue;
      for (const Store& store : Placements(empty, anchor, *id)) {
        stores.push_back(store);
        auto larger = Build(empty, stores);
        if (larger && Gains(*draft, *larger, empty, store) && CanRunLater(*larger)) {
          draft = std::move(larger);
          break;
        }
        stores.pop_back();
      }
    }
    return draft;
  }

  // Returns nothing if the group would have to load a node that it computes.
  [[nodiscard]] std::optional<Draft> Build(Group group, const std::vector<Store>& stores) const {
    std::set<NodeId> computed;
    for (const Store& store : stores) computed.insert(store.node);
    Inliner inliner(*graph_, *target_, buffers_, computed, group);
    const Node& anchor = At(group.anchor);
    if (group.kind == Group::Kind::kMatmul) {
      std::vector<Index> a = {group.Variable("m"), group.Variable("k")};
      std::vector<Index> b = {group.Variable("k"), group.Variable("n")};
      if (At(anchor.operands[0]).shape.size() == 3)
        for (auto* coordinates : {&a, &b})
          coordinates->insert(coordinates->begin(), group.Variable("batch"));
      group.operands = {inliner.At(anchor.operands[0], a), inliner.At(anchor.operands[1], b)};
    } else if (group.kind != Group::Kind::kLoops) {
      group.operands = {inliner.At(anchor.operands[0],
                                   RowCoordinates(At(anchor.operands[0]).shape, anchor.axes,
                                                  group.Variable("row"), group.Variable("col")))};
    }
    for (Store store : stores) {
      store.value =
          store.sums_rows
              ? inliner.At(At(store.node).operands[0], {group.Variable("row"), store.loop})
              : inliner.At(store.node, Delinearize(store.offset, At(store.node).shape));
      // The store itself rounds to the buffer's dtype.
      const Value& value = group.values[store.value];
      if (value.kind == Value::Kind::kOperation &&
          value.name == RoundingOperation(At(store.node).dtype))
        store.value = value.operands[0];
      group.stores.push_back(std::move(store));
    }
    if (group.kind != Group::Kind::kLoops) computed.insert(group.anchor);
    const std::vector<NodeId> reads = group.Reads(*graph_);
    const bool loads_own = std::ranges::any_of(reads, [&](NodeId id) {
      // A pending anchor is loaded until it joins the group.
      return computed.contains(id) &&
             !(id == group.anchor && id != stores[0].node && CanJoin(id) && stores.size() == 1);
    });
    constexpr size_t kMostBuffers = 32;
    if (loads_own || (stores.size() > 1 && reads.size() + stores.size() > kMostBuffers))
      return std::nullopt;
    if (group.kind == Group::Kind::kLoops) group.anchor = stores[0].node;
    return Draft{std::move(group), inliner.fused()};
  }

  // Returns whether the larger group saves a load over two separate kernels, and needs no buffer
  // that a kernel of the added node's own would avoid.
  [[nodiscard]] bool Gains(const Draft& before, const Draft& after, const Group& empty,
                           const Store& added) const {
    const auto separate = Build(empty, {added});
    if (!separate) return false;
    const std::vector<NodeId> old_reads = before.group.Reads(*graph_);
    const auto was_read = [&](NodeId id) { return std::ranges::binary_search(old_reads, id); };
    const bool needs_buffer = std::ranges::any_of(after.group.Reads(*graph_), [&](NodeId id) {
      return !buffers_.contains(id) && !was_read(id) && At(id).parts == 1;
    });
    // Column sums that fit a block's registers always join, so that their operands can follow.
    if (added.sums_rows)
      return !needs_buffer && std::ranges::count(after.group.stores, true, &Store::sums_rows) *
                                      target_->LargestTimed(empty.extents.at("col")) <=
                                  2 * kLongestCachedRow;
    return !needs_buffer &&
           (was_read(added.node) || std::ranges::any_of(separate->group.Reads(*graph_), was_read));
  }

  // Returns whether an earlier group would compute or load one of the nodes.
  [[nodiscard]] bool IsNeededEarlier(const Draft& draft, const std::vector<NodeId>& nodes) const {
    std::set<NodeId> open = pending_;
    for (const NodeId read : draft.group.Reads(*graph_))
      if (!buffers_.contains(read)) open.insert(read);
    for (const NodeId written : draft.group.Writes()) open.erase(written);
    while (!open.empty()) {
      for (const NodeId operand : At(open.extract(std::prev(open.end())).value()).operands) {
        if (std::ranges::find(nodes, operand) != nodes.end()) return true;
        if (!buffers_.contains(operand)) open.insert(operand);
      }
    }
    return false;
  }

  [[nodiscard]] bool CanRunLater(const Draft& draft) const {
    return !IsNeededEarlier(draft, draft.group.Writes());
  }

  // A scan, top-k or product costs too much to be computed in two groups.
  [[nodiscard]] bool IsSharedAnchor(const Draft& draft, NodeId anchor) const {
    return draft.group.kind != Group::Kind::kLoops && IsNeededEarlier(draft, {anchor});
  }

  const Graph* graph_;
  const Target* target_;
  std::set<NodeId> buffers_;
  std::set<NodeId> alone_;  // These nodes join no other node's group.
  std::set<NodeId> pending_;
};

// Returns whether a reduction's kernel has no cache for a row between its passes.
bool HasUncachedRows(const Graph& graph, const Node& reduction, const Target& target) {
  if (reduction.kind != Node::Kind::kReduce) return false;
  const Node& operand = graph[reduction.operands[0]];
  if (operand.parts > 1) return true;
  if (IsWindow(graph, reduction)) return false;
  return reduction.axes.back() + 1 < operand.shape.size() ||
         target.LargestTimed(Product(ReducedShape(graph, reduction))) > kLongestCachedRow;
}

// Returns the nodes that get a buffer whatever the groups are. It adds those that also need a
// kernel of their own to `alone`.
std::set<NodeId> RequiredBuffers(const Graph& graph, const Target& target, Choices& choices,
                                 std::set<NodeId>& alone) {
  // Inlining a node that reads more buffers than this into several users costs more than storing
  // it.
  constexpr size_t kMostSharedReads = 8;
  constexpr size_t kMostReads = 16;
  std::set<NodeId> buffers;
  for (const Graph::Output& output : graph.outputs()) buffers.insert(output.node);
  const auto users = Users(graph);
  std::vector<std::set<NodeId>> reads(graph.size());
  std::vector<int64_t> cost(graph.size());
  std::set<NodeId> asked;
  // A node that combines a value with a reduction of that value starts another pass over it. A GPU
  // usually computes the value again in less time than it takes to store and load it.
  const auto store_between_passes = [&](const Node& node, NodeId id) {
    if (graph[id].kind == Node::Kind::kView) id = graph[id].operands[0];
    if (cost[id] < kExpensiveCost || graph[id].kind != Node::Kind::kPointwise ||
        buffers.contains(id))
      return;
    for (const NodeId other : node.operands) {
      for (const NodeId read : reads[other]) {
        if (!HasUncachedRows(graph, graph[read], target) || !DependsOn(graph, read, id)) continue;
        if (asked.insert(id).second &&
            choices.PickFlag(choices.NextScope("reused") + ".stored", target.is_host()))
          buffers.insert(*alone.insert(id).first);
      }
    }
  };
  for (NodeId id = 0; id < graph.size(); ++id) {
    const Node& node = graph[id];
    for (const NodeId operand : node.operands) {
      if (node.kind == Node::Kind::kPointwise) store_between_passes(node, operand);
      const bool repeated =
          node.kind == Node::Kind::kMatmul ||
          (node.kind == Node::Kind::kView && graph[operand].kind == Node::Kind::kPointwise &&
           target.Typical(Product(node.shape)) >
               2 * target.Typical(Product(graph[operand].shape)) &&
           target.Typical(Product(graph[operand].shape)) >
               target.Typical(Product(node.shape)) / 256);
      if (IsLibraryStep(node) ||
          (repeated && cost[operand] >= kExpensiveCost && !buffers.contains(operand) &&
           choices.PickFlag(choices.NextScope("reused") + ".stored",
                            node.kind == Node::Kind::kMatmul ||
                                graph[operand].shape.size() < node.shape.size())))
        buffers.insert(operand);
      if (buffers.contains(operand) || IsAnchor(graph[operand])) {
        reads[id].insert(operand);
      } else {
        reads[id].insert(reads[operand].begin(), reads[operand].end());
        cost[id] = std::max(cost[id], cost[operand]);
      }
    }
    if (node.kind == Node::Kind::kPointwise) cost[id] += FindOperation(node.name)->cost;
    if (node.kind == Node::Kind::kPointwise && node.name == "copy")
      buffers.insert(*alone.insert(id).first);
    if (node.kind == Node::Kind::kInput || node.kind == Node::Kind::kColumnSums ||
        IsLibraryStep(node) ||
        (node.kind == Node::Kind::kPointwise &&
         reads[id].size() > (users[id].size() > 1 ? kMostSharedReads : kMostReads)))
      buffers.insert(id);
  }
  return buffers;
}

// Returns whether a kernel could read an element of an in-place tensor after it was overwritten.
bool HasOverwriteHazard(const Fused& fused, const Task& task) {
  std::map<std::string, const Store*> written;
  for (const Group& group : fused.groups) {
    std::map<std::string, const Store*> here;
    for (const Graph::Output& output : fused.graph.outputs()) {
      if (!IsUpdatedInPlace(task, output.name)) continue;
      if (group.kind == Group::Kind::kLibrary && group.anchor == output.node) return true;
      const auto store = std::ranges::find(group.stores, output.node, &Store::node);
      if (store != group.stores.end()) here[output.name] = &*store;
    }
    const auto input = [&](NodeId id) {
      return fused.graph[id].kind == Node::Kind::kInput ? fused.graph[id].name : "";
    };
    for (const NodeId read : group.Reads(fused.graph))
      if (written.contains(input(read))) return true;
    for (const ValueId id : group.values.Reachable(group.Roots(), true)) {
      const Value& load = group.values[id];
      if (load.kind != Value::Kind::kLoad || !here.contains(input(load.node))) continue;
      const Store& store = *here[input(load.node)];
      // Only the thread that stores an element may load it, and only in the same or an earlier
      // loop.
      const bool one_loop = std::ranges::all_of(
          group.stores, [&](const Store& other) { return other.loop == store.loop; });
      if (group.kind != Group::Kind::kLoops || load.indices[0] != store.offset || !one_loop ||
          (group.reduces_rows && store.loop == 0))
        return true;
    }
    written.merge(here);
  }
  return false;
}

// With `copy_in_place`, the in-place outputs are computed in temps and copied at the end.
Fused FuseWithCopies(const Graph& graph, const Target& target, Choices& choices,
                     bool copy_in_place) {
  Fused fused;
  for (NodeId id = 0; id < graph.size(); ++id) fused.graph.Add(graph[id]);
  const auto copy = [&](NodeId id) {
    const Node source = fused.graph[id];
    // The value keeps two copies of one node distinct.
    return fused.graph.Add({.kind = Node::Kind::kPointwise,
                            .dtype = source.dtype,
                            .shape = source.shape,
                            .name = "cast",
                            .operands = {id},
                            .value = static_cast<double>(fused.graph.size())});
  };
  std::vector<Graph::Output> outputs = graph.outputs();
  std::set<NodeId> taken;
  for (Graph::Output& output : outputs)
    if (graph[output.node].kind == Node::Kind::kInput || !taken.insert(output.node).second)
      output.node = copy(output.node);
  std::set<NodeId> alone;
  for (Graph::Output& output : outputs) {
    if (copy_in_place && IsUpdatedInPlace(target.task(), output.name)) {
      alone.insert(output.node);
      output.node = copy(output.node);
    }
    fused.graph.AddOutput(output.name, output.node);
  }
  std::set<NodeId> buffers = RequiredBuffers(fused.graph, target, choices, alone);
  buffers.insert(alone.begin(), alone.end());
  if (copy_in_place)
    for (const Graph::Output& output : outputs) alone.insert(output.node);
  fused.groups = Fuser(fused.graph, target, std::move(buffers), std::move(alone)).Run();
  return fused;
}

}  // namespace

Index Group::Variable(const std::string& name) const {
  return Index::Variable(name, extents.at(name));
}

std::vector<ValueId> Group::Roots() const {
  std::vector<ValueId> roots = operands;
  for (const Store& store : stores) roots.push_back(store.value);
  return roots;
}

std::vector<NodeId> Group::Reads(const Graph& graph) const {
  if (kind == Kind::kLibrary) return graph[anchor].operands;
  std::set<NodeId> nodes;
  for (const ValueId id : values.Reachable(Roots(), true))
    if (values[id].kind == Value::Kind::kLoad) nodes.insert(values[id].node);
  return {nodes.begin(), nodes.end()};
}

std::vector<NodeId> Group::Writes() const {
  if (kind == Kind::kLibrary) return {anchor};
  std::vector<NodeId> nodes;
  nodes.reserve(stores.size());
  for (const Store& store : stores) nodes.push_back(store.node);
  return nodes;
}

Group Group::Substitute(const std::map<std::string, Index>& replacements) const {
  Group copy = *this;
  copy.values = values.Substitute(replacements);
  for (Store& store : copy.stores) store.offset = store.offset.Substitute(replacements);
  return copy;
}

Fused Fuse(const Graph& graph, const Target& target, Choices& choices) {
  if (!UpdatesInPlace(target.task())) return FuseWithCopies(graph, target, choices, false);
  // Both attempts must take the same decisions, so the second repeats the first's.
  const size_t earlier = choices.decisions().size();
  Fused fused = FuseWithCopies(graph, target, choices, false);
  if (!HasOverwriteHazard(fused, target.task())) return fused;
  std::map<std::string, std::string> taken;
  for (const Decision& decision : std::span(choices.decisions()).subspan(earlier))
    taken[decision.name] = decision.values[decision.taken];
  Choices repeated(std::move(taken));
  return FuseWithCopies(graph, target, repeated, true);
}

}  // namespace warpsmith::fusion
