// A GPU's default for a matrix product is the library's, because the tiled kernel has no pipeline
// and no wgmma. That kernel serves the search, and tasks that forbid library steps. A matrix-vector
// product is a reduction instead if that saves a launch. On the host device, small products and
// convolutions become register-blocked SIMD loops. Library steps take whole buffers, so a
// transposed first operand, a product with two batch axes and a slice of packed weights each cost a
// copy.
#include "generator/fusion/passes.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "common/model/tasks/plan.h"
#include "generator/fusion/column_sums.h"
#include "generator/fusion/direct_products.h"
#include "generator/fusion/layouts.h"
#include "generator/fusion/operations.h"

namespace warpsmith::fusion {
namespace {

// A thread reduces at most about this many elements, whatever the number of results.
constexpr int64_t kLongestChain = 8192;
constexpr int64_t kMaxParts = 1024;
// Up to this many multiplications, a call of a CPU's library costs more than its kernels save.
constexpr int64_t kSmallHostProduct = int64_t{1} << 22;

NodeId AddBias(Graph& graph, NodeId result, const Node& original) {
  if (original.operands.size() < 3) return result;
  const Shape shape = graph[result].shape;
  const size_t axis = original.kind == Node::Kind::kMatmul ? shape.size() - 1 : 1;
  return graph.Pointwise("add",
                         {result, graph.View(original.operands[2], shape, {Axis(shape, axis)})});
}

// Returns the node that `id` reshapes, or `id` itself.
NodeId BeforeReshape(const Graph& graph, NodeId id) {
  const Node& view = graph[id];
  if (view.kind != Node::Kind::kView || view.operands.size() != 1) return id;
  const Shape& from = graph[view.operands[0]].shape;
  return Product(from) == Product(view.shape) &&
                 Linearize(view.indices, from) == Linearize(Axes(view.shape), view.shape)
             ? view.operands[0]
             : id;
}

NodeId LibraryMatmul(Graph& graph, const Node& original, bool with_bias) {
  Node step = original;
  step.op = step.shape.size() == 3 ? LibraryOp::kBmm : LibraryOp::kMm;
  step.operands.resize(2);
  if (step.op == LibraryOp::kMm) {
    // `linear` takes the transposed weight and an input of any rank, so neither needs a copy.
    const NodeId weight = graph.Permute(step.operands[1], {1, 0});
    const NodeId input = BeforeReshape(graph, step.operands[0]);
    const Shape& from = graph[input].shape;
    const bool batched = from.size() > 2 && from.back() == graph[step.operands[0]].shape.back();
    if (batched || graph[weight].kind != Node::Kind::kView) {
      if (batched) {
        step.operands[0] = input;
        step.shape = from;
        step.shape.back() = original.shape.back();
      }
      step.operands[1] = weight;
      step.op = LibraryOp::kLinear;
    }
  }
  with_bias = with_bias && original.operands.size() == 3 && step.op != LibraryOp::kBmm;
  if (with_bias && step.op == LibraryOp::kLinear) step.operands.push_back(original.operands[2]);
  if (with_bias && step.op == LibraryOp::kMm) {
    step.op = LibraryOp::kAddmm;
    step.operands.insert(step.operands.begin(), original.operands[2]);
  }
  const NodeId result = graph.Reshape(graph.Add(std::move(step)), original.shape);
  return with_bias ? result : AddBias(graph, result, original);
}

// Returns whether a library step would need another kernel to store one of its operands.
bool LibraryNeedsCopy(Graph graph, const Node& product) {
  NodeId step = LibraryMatmul(graph, product, true);
  while (graph[step].op == LibraryOp::kNone) step = graph[step].operands[0];
  return std::ranges::any_of(graph[step].operands, [&](NodeId id) {
    return graph[id].kind == Node::Kind::kView || graph[id].kind == Node::Kind::kPointwise;
  });
}

// Returns the number of parts of a reduction of `length` elements that `threads` would share. The
// default exceeds `affordable` only to fill a quarter of the device, or for accuracy.
int64_t PickParts(const std::string& scope, int64_t length, int64_t threads, int64_t chain,
                  const Target& target, Choices& choices,
                  int64_t affordable = std::numeric_limits<int64_t>::max()) {
  constexpr int64_t kShortestPart = 32;
  const int64_t least = std::min(kMaxParts, chain / kLongestChain);
  const int64_t wanted = std::max(least, target.Parallelism() / std::max<int64_t>(threads, 1));
  if (wanted < 2) return 1;
  const std::vector<int64_t> values =
      PowersOfTwo(1, std::min({kMaxParts, length / kShortestPart, wanted * 4}));

  const int64_t most = std::min(wanted, std::max(affordable, wanted / 4));
  return choices.PickNumber(scope + ".parts", values, std::max(least, std::min(most, chain / 16)));
}

NodeId FinishParts(Graph& graph, Node partial, int64_t parts, const std::string& operation) {
  const Dtype dtype = partial.dtype;
  const size_t rank = partial.shape.size();
  partial.parts = parts;
  partial.dtype = ComputeType(dtype);
  partial.shape.emplace_back(parts);
  return graph.Cast(graph.Reduce(operation, graph.Add(std::move(partial)), {rank}), dtype);
}

NodeId ChooseMatmul(Graph& graph, const Node& product, bool has_epilogue, const Target& target,
                    Choices& choices) {
  const std::string scope = choices.NextScope("matmul");
  const int64_t m = target.Typical(product.shape[product.shape.size() - 2]);
  const int64_t n = target.Typical(product.shape.back());
  const int64_t k = target.Typical(graph[product.operands[0]].shape.back());
  const bool vector = std::min(m, n) <= 2;
  const bool floating = IsFloating(product.dtype);
  const bool library =
      target.task().ops != LibraryUse::kNone && floating && !IsFloat8(product.dtype);
  std::vector<std::string> methods;
  if (library) methods.emplace_back("library");
  if (floating) methods.emplace_back("tiles");
  // Without tiles, a GPU reads both operands once per result.
  if (!floating || std::min(m, n) <= 16 || target.is_host()) methods.emplace_back("reduction");
  std::string heuristic = vector ? "reduction" : (library ? "library" : "tiles");
  if (target.is_host()) {
    const bool is_view = graph[product.operands[1]].kind == Node::Kind::kView;
    if (is_view) methods.emplace_back("packed");
    // A copy of the right operand pays if it serves many rows, or avoids many short dot products.
    constexpr int64_t kManyRows = 32;
    if (!vector && (!library || target.Typical(Product(product.shape)) * k <= kSmallHostProduct))
      heuristic = is_view && (m >= kManyRows || k < kManyRows) ? "packed" : "reduction";
  } else if (vector && library && !has_epilogue && !LibraryNeedsCopy(graph, product)) {
    // Both methods are bound by memory, so a reduction gains only if it saves a launch.
    heuristic = "library";
  }
  const std::string method = choices.Pick(scope + ".method", methods, heuristic);
  if (method == "library") return LibraryMatmul(graph, product, !has_epilogue);
  if (method != "tiles") {
    Node direct = product;
    if (method == "packed") direct.operands[1] = graph.Pointwise("copy", {product.operands[1]});
    return AddBias(graph, MatmulAsReduction(graph, direct), product);
  }
  Node tiled = product;
  tiled.operands.resize(2);
  // A narrow product is padded to the narrowest tile, in which a thread has half as many results.
  constexpr int64_t kNarrowestTile = 16;
  const int64_t narrow = std::max<int64_t>(std::min(m, n), 1);
  const int64_t results = target.Typical(Product(product.shape));
  const int64_t threads =
      narrow <= kNarrowestTile ? results / narrow * kNarrowestTile / 8 : results / 16;
  // Each part writes and reads a float32 result. Together they may add 1/32 to the operands' bytes.
  const int64_t operand_bytes = (m + n) * k * static_cast<int64_t>(SizeOf(product.dtype));
  const int64_t affordable = operand_bytes / 32 / std::max<int64_t>(8 * m * n, 1);
  const int64_t parts = PickParts(scope, k / 4, threads, k, target, choices, affordable);
  return AddBias(graph, parts > 1 ? FinishParts(graph, tiled, parts, "sum") : graph.Add(tiled),
                 product);
}

// A kernel that inlines the result visits it in its own order, which need not be channels-last.
NodeId ChannelsLastConvolution(Graph& graph, const Node& convolution, const std::string& scope,
                               Choices& choices) {
  const NodeId result = AddBias(
      graph, ConvolutionAsReduction(graph, convolution, ResultOrder::kChannelsLast), convolution);
  return choices.PickFlag(scope + ".stored", true) ? StoredWithAxisLast(graph, result, 1) : result;
}

NodeId ChooseConvolution(Graph& graph, const Node& convolution, bool has_epilogue,
                         const Target& target, Choices& choices) {
  const int64_t most_direct_taps = target.is_host() ? 2048 : 256;
  const Shape& weight = graph[convolution.operands[1]].shape;
  const int64_t taps =
      target.Typical(Product(weight)) / std::max<int64_t>(1, target.Typical(convolution.shape[1]));
  const bool depthwise = weight[1] == 1 && !IsTransposed(convolution.op);
  std::vector<std::string> methods;
  if (target.task().ops != LibraryUse::kNone && IsFloating(convolution.dtype))
    methods.emplace_back("library");
  if (methods.empty() || taps <= most_direct_taps) methods.emplace_back("reduction");
  const Shape& multiplied =
      IsTransposed(convolution.op) ? graph[convolution.operands[0]].shape : convolution.shape;
  const bool small = target.Typical(Product(multiplied) * Product(std::span(weight).subspan(1))) <=
                     kSmallHostProduct;
  // Other groups would have to gather their inputs.
  const bool per_channel = depthwise && weight[0] == graph[convolution.operands[0]].shape[1];
  const bool channels_last = (per_channel || convolution.convolution.groups == 1) &&
                             AdjacentAxis(graph, convolution.operands[0], target) == 1;
  // A library step transposes a channels-last tensor on its way in and out. That costs a transposed
  // convolution less than the checks of its taps do.
  const bool direct_on_host =
      channels_last ? per_channel || (small && !IsTransposed(convolution.op)) : small;
  const bool direct = target.is_host() ? direct_on_host : depthwise;
  const std::string scope = choices.NextScope("convolution");
  if (choices.Pick(scope + ".method", methods, direct ? "reduction" : "library") == "reduction") {
    if (channels_last && choices.PickFlag(scope + ".channels_last", true))
      return ChannelsLastConvolution(graph, convolution, scope, choices);
    const ResultOrder order = target.is_host() ? ResultOrder::kByPhase : ResultOrder::kPlain;
    return AddBias(graph, ConvolutionAsReduction(graph, convolution, order), convolution);
  }
  if (!has_epilogue) return graph.Add(convolution);
  Node step = convolution;
  step.operands.resize(2);
  return AddBias(graph, graph.Add(std::move(step)), convolution);
}

std::optional<NodeId> SplitReduction(Graph& graph, const Node& node, const Target& target,
                                     Choices& choices) {
  constexpr int64_t kThreadsPerRow = 512;
  constexpr int64_t kShortestRow = 256;
  if (node.name.starts_with("arg") || graph[node.operands[0]].parts > 1) return std::nullopt;
  const int64_t length = target.Typical(Product(ReducedShape(graph, node)));
  if (length < kShortestRow) return std::nullopt;
  // Threads share a row only where its elements are adjacent.
  const bool shared =
      !target.is_host() && node.axes.back() + 1 == graph[node.operands[0]].shape.size();
  // A row per multiprocessor keeps the device busy, and a whole row can be fused with its users.
  if (shared && target.Typical(Product(node.shape)) >= target.device().sm_count)
    return std::nullopt;
  const int64_t threads = shared ? kThreadsPerRow : 1;
  const int64_t parts =
      PickParts(choices.NextScope("reduce"), length / threads,
                target.Typical(Product(node.shape)) * threads, length / threads, target, choices);
  if (parts == 1) return std::nullopt;
  return FinishParts(graph, node, parts, node.name);
}

// Returns whether a kernel reads the node anyway, and can add its bias for free.
bool HasEpilogue(const Graph& graph, const std::vector<std::vector<NodeId>>& users, NodeId id) {
  return std::ranges::any_of(users[id], [&](NodeId user) {
    const Node::Kind kind = graph[user].kind;
    if (kind == Node::Kind::kView) return HasEpilogue(graph, users, user);
    return kind != Node::Kind::kMatmul && graph[user].op == LibraryOp::kNone;
  });
}

}  // namespace

Shape ReducedShape(const Graph& graph, const Node& reduction) {
  Shape shape;
  for (const size_t axis : reduction.axes)
    shape.push_back(graph[reduction.operands[0]].shape[axis]);
  return shape;
}

bool IsWindow(const Graph& graph, const Node& reduction) {
  constexpr int64_t kLongestRow = 16;
  constexpr int64_t kLargestWindow = 128;
  const Shape shape = ReducedShape(graph, reduction);
  const auto length = Product(shape).constant();
  const auto axes = std::ranges::count_if(shape, [](const Index& size) { return size != 1; });
  return reduction.parts == 1 && length && *length <= (axes > 1 ? kLargestWindow : kLongestRow);
}

Graph ChooseAttentionMethods(const Graph& graph, const Target& target, Choices& choices) {
  return Transform(graph, [&](Graph& into, const Node& node, NodeId) -> std::optional<NodeId> {
    if (node.kind != Node::Kind::kAttention) return std::nullopt;
    if (target.task().ops != LibraryUse::kAllowed ||
        choices.Pick(choices.NextScope("attention") + ".method", {"library", "products"},
                     "library") == "products")
      return node.operands.back();
    Node step = node;
    step.operands.pop_back();
    return into.Add(std::move(step));
  });
}

Graph ChooseProductMethods(const Graph& graph, const Target& target, Choices& choices) {
  const auto users = Users(graph);
  return Transform(graph, [&](Graph& into, const Node& node, NodeId id) -> std::optional<NodeId> {
    if (node.kind == Node::Kind::kMatmul)
      return ChooseMatmul(into, node, HasEpilogue(graph, users, id), target, choices);
    if (node.kind == Node::Kind::kConvolution)
      return ChooseConvolution(into, node, HasEpilogue(graph, users, id), target, choices);
    return std::nullopt;
  });
}

Graph SplitReductions(const Graph& graph, const Target& target, Choices& choices) {
  return Transform(graph, [&](Graph& into, const Node& node, NodeId id) -> std::optional<NodeId> {
    if (node.kind != Node::Kind::kReduce) return std::nullopt;
    const auto sums = ChooseColumnSums(graph, id, into, node.operands[0], target, choices);
    if (!sums) return SplitReduction(into, node, target, choices);
    const NodeId whole = into.Reduce("sum", *sums, {0});
    const NodeId total = SplitReduction(into, Node(into[whole]), target, choices).value_or(whole);
    return into.Cast(into.Reshape(total, node.shape), node.dtype);
  });
}

}  // namespace warpsmith::fusion
