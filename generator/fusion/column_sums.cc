#include "generator/fusion/column_sums.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>

#include "common/model/tensors/dtype.h"
#include "generator/fusion/algebra/algebra.h"
#include "generator/fusion/operations.h"
#include "generator/fusion/passes.h"

namespace warpsmith::fusion {
namespace {

// Returns the nodes of a node's size from which views and element-wise operations compute it.
std::set<NodeId> FullSizeSources(const Graph& graph, NodeId root) {
  std::set<NodeId> sources;
  for (std::set<NodeId> open = {root}; !open.empty();) {
    const NodeId id = open.extract(std::prev(open.end())).value();
    const Node& node = graph[id];
    if (Product(node.shape) != Product(graph[root].shape)) continue;
    if (node.kind == Node::Kind::kPointwise || node.kind == Node::Kind::kView)
      open.insert(node.operands.begin(), node.operands.end());
    else if (node.kind == Node::Kind::kInput || !node.operands.empty())
      sources.insert(id);
  }
  return sources;
}

// Returns whether an output or a reduction along rows reads the matrix without needing the sums.
bool HasOtherReader(const Graph& graph, NodeId sum) {
  const std::set<NodeId> sources = FullSizeSources(graph, graph[sum].operands[0]);
  const auto shares_source = [&](NodeId id) {
    const auto is_shared = [&](NodeId source) { return sources.contains(source); };
    return std::ranges::any_of(FullSizeSources(graph, id), is_shared) && !DependsOn(graph, id, sum);
  };
  for (NodeId id = 0; id < graph.size(); ++id) {
    const Node& node = graph[id];
    if (node.kind == Node::Kind::kReduce &&
        node.axes[0] + node.axes.size() == graph[node.operands[0]].shape.size() &&
        Product(ReducedShape(graph, node)) == Product(graph[sum].shape) &&
        shares_source(node.operands[0]))
      return true;
  }
  return std::ranges::any_of(graph.outputs(), [&](const Graph::Output& output) {
    return !sources.contains(output.node) && shares_source(output.node);
  });
}

}  // namespace

std::optional<NodeId> ChooseColumnSums(const Graph& graph, NodeId reduction, Graph& into,
                                       NodeId operand, const Target& target, Choices& choices) {
  // A longer sequence of float32 additions loses more precision than PyTorch's sums do.
  constexpr int64_t kLongestChain = 2048;
  constexpr int64_t kMostParts = 1024;
  constexpr int64_t kShortestSide = 64;
  // With this many rows per part, the partial sums add a few percent to the traffic.
  constexpr int64_t kRowsPerPart = 32;
  constexpr int64_t kColumnsPerThread = 8;
  const Node& sum = graph[reduction];
  if (target.is_host() || sum.name != "sum" || !IsFloating(sum.dtype) ||
      sum.axes.back() + 1 != sum.axes.size())
    return std::nullopt;
  const Shape matrix = {Product(ReducedShape(graph, sum)), Product(sum.shape)};
  const int64_t rows = target.Typical(matrix[0]);
  const int64_t columns = target.Typical(matrix[1]);
  const int64_t fewest_parts = std::max<int64_t>(2, target.LargestTimed(matrix[0]) / kLongestChain);
  if (std::min(rows, columns) < kShortestSide || fewest_parts > kMostParts ||
      target.LargestTimed(matrix[1]) > kLongestCachedRow || !HasOtherReader(graph, reduction))
    return std::nullopt;
  const std::string scope = choices.NextScope("column_sums");
  if (!choices.PickFlag(scope + ".with_rows", rows >= kRowsPerPart * target.device().sm_count))
    return std::nullopt;
  std::vector<int64_t> counts = PowersOfTwo(2, kMostParts);
  std::erase_if(
      counts, [&](int64_t n) { return n < fewest_parts || n > std::max(rows, 2 * fewest_parts); });
  const int64_t parts = choices.PickNumber(
      scope + ".parts", counts,
      std::min(rows / kRowsPerPart, target.Parallelism() * kColumnsPerThread / columns));
  const Dtype dtype = ComputeType(sum.dtype);
  return into.Add({.kind = Node::Kind::kColumnSums,
                   .dtype = dtype,
                   .shape = {parts, matrix[1]},
                   .operands = {into.Reshape(into.Cast(operand, dtype), matrix)},
                   .axes = {1}});
}

std::vector<Store> ColumnSums(const Group& group) {
  std::vector<Store> sums;
  std::ranges::copy_if(group.stores, std::back_inserter(sums), &Store::sums_rows);
  return sums;
}

ColumnSumWriter::ColumnSumWriter(KernelText& text, const Group& group, bool vectorized,
                                 bool in_registers)
    : text_(&text),
      group_(&group),
      vectorized_(vectorized),
      in_registers_(in_registers),
      sums_(ColumnSums(group)) {}

std::string ColumnSumWriter::Address(const Store& sum) const {
  return fmt::format("{} + (part * {} + col)", text_->Buffer(sum.node),
                     text_->Operand(group_->extents.at("col")));
}

void ColumnSumWriter::Begin() {
  const Graph& graph = text_->program().graph();
  for (const Store& sum : sums_) {
    const std::string type = TypeName(graph[sum.node].dtype);
    text_->Cover(Product(graph[sum.node].shape));
    if (in_registers_) {
      names_.push_back(text_->Fresh("column_sum"));
      text_->Line(fmt::format("vec<{}, kVec> {}[kItems] = {{}};", type, names_.back()));
      continue;
    }
    text_->traffic().CountUpdates(sum);
    text_->Open(fmt::format("for ({0} col = lane{1}; col < {2}; col += kThreadsPerRow{1})",
                            text_->index_type(), vectorized_ ? " * kVec" : "",
                            text_->IndexText(group_->extents.at("col"))));
    text_->Line(vectorized_ ? fmt::format("store_vec({}, vec<{}, kVec>{{}});", Address(sum), type)
                            : fmt::format("*({}) = 0;", Address(sum)));
    text_->Close();
  }
  const Index& parts = graph[sums_[0].node].shape[0];
  text_->Cover(group_->extents.at("row") + parts);
  text_->Open(fmt::format("for ({} row = part; row < {}; row += {})", text_->index_type(),
                          text_->IndexText(group_->extents.at("row")), text_->IndexText(parts)));
}

void ColumnSumWriter::Update() {
  for (size_t i = 0; i < sums_.size(); ++i)
    text_->Accumulate("sum",
                      in_registers_
                          ? names_[i] + "[item][e]"
                          : fmt::format("({})[{}]", Address(sums_[i]), vectorized_ ? 'e' : '0'),
                      sums_[i].value);
}

void ColumnSumWriter::Finish() {
  text_->Close();
  if (!in_registers_) return;
  text_->Line("#pragma unroll");
  text_->Open("for (int item = 0; item < kItems; ++item)");
  text_->Line(
      fmt::format("const {} col = (item * kThreadsPerRow + lane) * kVec;", text_->index_type()));
  text_->Open(fmt::format("if (col < {})", text_->IndexText(group_->extents.at("col"))));
  for (size_t i = 0; i < sums_.size(); ++i)
    text_->Line(fmt::format("store_vec({}, {}[item]);", Address(sums_[i]), names_[i]));
  text_->Close();
  text_->Close();
}

}  // namespace warpsmith::fusion
