// Matrix products whose operands or uses are zero outside a diagonal or a triangle. Only masks in
// the graph count: a rewrite assumes nothing about the content of an input.
#include <algorithm>
#include <cmath>

#include "generator/fusion/algebra/algebra.h"
#include "generator/fusion/algebra/rewrite_passes.h"

namespace warpsmith::fusion {
namespace {

// Expressions over a node's axes that are all non-negative.
using Inequalities = std::vector<Index>;

// Masks are shallow, and the limit bounds the work on long chains of products.
constexpr int kMaxMaskDepth = 12;

bool IsPlainView(const Node& node) {
  return node.kind == Node::Kind::kView && node.operands.size() == 1;
}

Inequalities ThroughView(Inequalities conditions, const Node& view) {
  for (Index& condition : conditions) condition = condition.Substitute(BindAxes(view.indices));
  return conditions;
}

Inequalities Conjunction(Inequalities a, const Inequalities& b) {
  a.insert(a.end(), b.begin(), b.end());
  return a;
}

// Returns the value of an int64 node as an expression over its axes.
std::optional<Index> IndexOf(const Graph& graph, NodeId id, int depth) {
  const Node& node = graph[id];
  if (node.dtype != Dtype::kInt64 || depth > kMaxMaskDepth) return std::nullopt;
  if (node.kind == Node::Kind::kIndex) return node.indices[0];
  if (node.kind == Node::Kind::kConstant) {
    if (std::abs(node.value) > INT32_MAX) return std::nullopt;
    return static_cast<int64_t>(node.value);
  }
  const bool sum =
      node.kind == Node::Kind::kPointwise && (node.name == "add" || node.name == "sub");
  if (!sum && !IsPlainView(node)) return std::nullopt;
  const std::optional<Index> a = IndexOf(graph, node.operands[0], depth + 1);
  if (!a) return std::nullopt;
  if (!sum) return a->Substitute(BindAxes(node.indices));
  const std::optional<Index> b = IndexOf(graph, node.operands[1], depth + 1);
  if (!b) return std::nullopt;
  return node.name == "add" ? *a + *b : *a - *b;
}

Inequalities OfComparison(const Graph& graph, const Node& node, int depth) {
  if (node.operands.size() != 2) return {};
  const std::optional<Index> a = IndexOf(graph, node.operands[0], depth);
  const std::optional<Index> b = IndexOf(graph, node.operands[1], depth);
  if (!a || !b) return {};
  if (node.name == "eq") return {*a - *b, *b - *a};
  if (node.name == "ge" || node.name == "gt") return {*a - *b - (node.name == "gt" ? 1 : 0)};
  if (node.name == "le" || node.name == "lt") return {*b - *a - (node.name == "lt" ? 1 : 0)};
  return {};
}

// Returns inequalities that hold wherever the node is not zero.
Inequalities Support(const Graph& graph, NodeId id, int depth = 0) {
  const Node& node = graph[id];
  if (depth > kMaxMaskDepth) return {};
  const auto of = [&](size_t operand) { return Support(graph, node.operands[operand], depth + 1); };
  const auto otherwise_zero = [&] { return ConstantOf(graph, node.operands.back()) == 0.0; };
  if (IsPlainView(node)) return ThroughView(of(0), node);
  if (node.kind == Node::Kind::kBranch && otherwise_zero()) return Conjunction(of(0), node.indices);
  if (node.kind != Node::Kind::kPointwise) return {};
  if (node.name == "cast" || node.name == "neg") return of(0);
  if (node.name == "mul" || node.name == "and" || (node.name == "where" && otherwise_zero()))
    return Conjunction(of(0), of(1));
  return OfComparison(graph, node, depth);
}

// The triangles of the last two axes outside which a square matrix is zero.
struct Triangles {
  bool upper = false;
  bool lower = false;

  [[nodiscard]] bool any() const { return upper || lower; }
};

Triangles TrianglesOf(const Graph& graph, NodeId id) {
  const Shape& shape = graph[id].shape;
  const size_t last = shape.size() - 1;
  if (shape[last] != shape[last - 1]) return {};
  const Inequalities support = Support(graph, id);
  const auto holds = [&](const Index& claim) {
    return std::ranges::any_of(
        support, [&](const Index& known) { return (claim - known).constant().value_or(-1) >= 0; });
  };
  const Index above = Axis(shape, last) - Axis(shape, last - 1);
  return {holds(above), holds(above * -1)};
}

// Returns the triangles of a product that its only user keeps.
Triangles UsedTriangles(const Graph& graph, NodeId id, const std::vector<NodeId>& users) {
  if (users.size() != 1 ||
      std::ranges::find(graph.outputs(), id, &Graph::Output::node) != graph.outputs().end())
    return {};
  const Node::Kind kind = graph[users[0]].kind;
  const bool elementwise = kind == Node::Kind::kPointwise || kind == Node::Kind::kBranch;
  return elementwise ? TrianglesOf(graph, users[0]) : Triangles();
}

struct IndexRange {
  Index begin, end;

  [[nodiscard]] Index size() const { return AsSize(end - begin); }
};

// Returns the part of an axis that a panel of a triangular matrix's other axis covers.
IndexRange Covered(const IndexRange& panel, const Index& size, bool starts_at_panel,
                   bool ends_at_panel) {
  return {starts_at_panel ? panel.begin : 0, ends_at_panel ? panel.end : size};
}

NodeId Submatrix(Graph& graph, NodeId matrix, const IndexRange& rows, const IndexRange& columns) {
  const Shape shape = {rows.size(), columns.size()};
  return graph.View(matrix, shape, {Axis(shape, 0) + rows.begin, Axis(shape, 1) + columns.begin});
}

// Computes a product in panels of rows, or of columns. `operand` describes the operand that the
// panels divide. The result is zero outside `used`.
NodeId MultiplyInPanels(Graph& graph, const Node& product, int64_t panels, bool by_rows,
                        Triangles operand, Triangles used) {
  const Shape& shape = product.shape;
  const Index divided = shape[by_rows ? 0 : 1];
  const Index inner_size = graph[product.operands[0]].shape[1];
  if (!by_rows) {
    std::swap(operand.upper, operand.lower);
    std::swap(used.upper, used.lower);
  }
  NodeId result = graph.Constant(0, product.dtype, shape);
  for (int64_t i = panels; i-- > 0;) {
    const IndexRange panel{divided * i / panels, divided * (i + 1) / panels};
    const IndexRange inner = Covered(panel, inner_size, operand.upper, operand.lower);
    const IndexRange across = Covered(panel, shape[by_rows ? 1 : 0], used.upper, used.lower);
    const IndexRange& rows = by_rows ? panel : across;
    const IndexRange& columns = by_rows ? across : panel;
    const NodeId a = Submatrix(graph, product.operands[0], rows, inner);
    const NodeId b = Submatrix(graph, product.operands[1], inner, columns);
    const Index row = Axis(shape, 0);
    const Index column = Axis(shape, 1);
    const std::vector<Index> at = {row - rows.begin, column - columns.begin};
    result = graph.Branch({at[0], at[1], rows.end - 1 - row, columns.end - 1 - column},
                          graph.View(graph.Matmul(a, b), shape, at), result);
  }
  return result;
}

NodeId WithBias(Graph& graph, NodeId value, const Node& product) {
  if (product.operands.size() < 3) return value;
  return graph.Pointwise("add", {value, graph.Broadcast(product.operands[2], product.shape)});
}

}  // namespace

Graph ScaleByDiagonals(const Graph& graph, Choices& choices) {
  return Transform(graph, [&](Graph& copy, const Node& node, NodeId) -> std::optional<NodeId> {
    if (node.kind != Node::Kind::kMatmul) return std::nullopt;
    for (size_t side = 0; side < 2; ++side) {
      const Triangles triangles = TrianglesOf(copy, node.operands[side]);
      if (!triangles.upper || !triangles.lower) continue;
      if (!choices.PickFlag(choices.NextScope("diagonal_product") + ".apply", true)) break;
      std::vector<Index> diagonal = Axes(node.shape);
      const size_t rows = diagonal.size() - 2;
      diagonal[rows + 1 - side] = diagonal[rows + side];
      const NodeId scale = copy.View(node.operands[side], node.shape, diagonal);
      return WithBias(copy, copy.Pointwise("mul", {scale, node.operands[1 - side]}), node);
    }
    return std::nullopt;
  });
}

Graph SplitTriangularProducts(const Graph& graph, Choices& choices) {
  const std::vector<std::vector<NodeId>> users = Users(graph);
  return Transform(graph, [&](Graph& copy, const Node& node, NodeId id) -> std::optional<NodeId> {
    if (node.kind != Node::Kind::kMatmul || node.shape.size() != 2) return std::nullopt;
    const Triangles a = TrianglesOf(graph, graph[id].operands[0]);
    const Triangles b = TrianglesOf(graph, graph[id].operands[1]);
    const Triangles used = UsedTriangles(graph, id, users[id]);
    if (!a.any() && !b.any() && !used.any()) return std::nullopt;
    const int64_t panels =
        choices.PickNumber(choices.NextScope("triangular_product") + ".panels", {1, 2, 4, 8}, 1);
    if (panels == 1) return std::nullopt;
    const bool by_rows = a.any() || !b.any();
    return WithBias(copy, MultiplyInPanels(copy, node, panels, by_rows, by_rows ? a : b, used),
                    node);
  });
}

}  // namespace warpsmith::fusion
