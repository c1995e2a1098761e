#include <algorithm>
#include <map>

#include "common/model/tensors/dtype.h"
#include "generator/fusion/algebra/algebra.h"
#include "generator/fusion/algebra/rewrite_passes.h"
#include "generator/fusion/operations.h"

namespace warpsmith::fusion {
namespace {

size_t ChannelAxis(const Node& product) {
  return product.kind == Node::Kind::kMatmul ? product.shape.size() - 1 : 1;
}

// A value `product * scale + shift`, where the product excludes its bias. The scale and the shift
// are vectors over the channels. An absent scale is 1, and an absent shift is 0.
struct ChannelAffine {
  NodeId product = 0;
  std::optional<NodeId> scale, shift;
};

// Recognizes pointwise chains that are affine in a product.
class AffineReader {
 public:
  explicit AffineReader(Graph& graph) : graph_(graph), algebra_(graph) {}

  std::optional<ChannelAffine> Read(NodeId id) {
    if (const auto known = read_.find(id); known != read_.end()) return known->second;
    const Node node = graph_[id];
    std::optional<ChannelAffine> form;
    if (IsProductNode(node)) {
      form = {.product = id};
      if (node.operands.size() > 2) form->shift = node.operands[2];
    } else if (node.kind == Node::Kind::kPointwise && IsFloating(node.dtype)) {
      form = ReadPointwise(node);
    }
    return read_[id] = form;
  }

 private:
  std::optional<ChannelAffine> ReadPointwise(const Node& node) {
    if (node.name == "cast") return Read(node.operands[0]);
    const bool additive = node.name == "add" || node.name == "sub";
    if (!additive && node.name != "mul" && node.name != "div") return std::nullopt;
    std::optional<ChannelAffine> a = Read(node.operands[0]);
    std::optional<ChannelAffine> b = Read(node.operands[1]);
    if (a && b) {
      if (!additive || a->product != b->product) return std::nullopt;
      a->scale = Apply(node.name, *a, a->scale, Filled(*a, b->scale, 1), 1);
      if (b->shift) a->shift = Apply(node.name, *a, a->shift, *b->shift, 0);
      return a;
    }
    const bool commutes = node.name == "add" || node.name == "mul";
    std::optional<ChannelAffine> form = b && commutes ? b : a;
    const auto other = form ? PerChannel(node.operands[a ? 1 : 0], *form) : std::nullopt;
    if (!form || !other) return std::nullopt;
    if (!additive) form->scale = Apply(node.name, *form, form->scale, *other, 1);
    if (additive || form->shift) form->shift = Apply(node.name, *form, form->shift, *other, 0);
    return form;
  }

  // Returns a node that varies only along the product's channels as a vector.
  std::optional<NodeId> PerChannel(NodeId id, const ChannelAffine& form) {
    const size_t channel = ChannelAxis(graph_[form.product]);
    if ((algebra_.VaryingAxes(id) & ~OnlyAxis(channel)) != 0) return std::nullopt;
    const Shape shape = {graph_[id].shape[channel]};
    std::vector<Index> indices(graph_[id].shape.size());
    indices[channel] = Axis(shape, 0);
    return graph_.View(algebra_.Collapse(id, ~OnlyAxis(channel)), shape, indices);
  }

  NodeId Filled(const ChannelAffine& form, std::optional<NodeId> vector, double otherwise) {
    const Node product = graph_[form.product];
    return vector ? *vector
                  : graph_.Constant(otherwise, ComputeType(product.dtype),
                                    {product.shape[ChannelAxis(product)]});
  }

  NodeId Apply(const std::string& operation, const ChannelAffine& form, std::optional<NodeId> a,
               NodeId b, double identity) {
    if (!a && operation == (identity == 0 ? "add" : "mul")) return b;
    return algebra_.Combine(operation, Filled(form, a, identity), b);
  }

  Graph& graph_;
  Algebra algebra_;
  std::map<NodeId, std::optional<ChannelAffine>> read_;
};

// Returns the output channel of each weight.
Index ChannelOfWeight(const Node& product, const Shape& weight) {
  if (product.kind == Node::Kind::kMatmul) return Axis(weight, weight.size() - 1);
  if (product.op < LibraryOp::kConvTranspose1d) return Axis(weight, 0);
  const Index groups = product.indices.empty() ? product.convolution.groups : product.indices[0];
  const Index group = groups == 1 ? 0 : Axis(weight, 0) / AsSize(weight[0] / groups);
  return group * weight[1] + Axis(weight, 1);
}

NodeId BuildFolded(Graph& graph, const ChannelAffine& form) {
  Node product = graph[form.product];
  product.operands.resize(2);
  if (form.scale) {
    const Shape shape = graph[product.operands[1]].shape;
    const NodeId scale = graph.View(*form.scale, shape, {ChannelOfWeight(product, shape)});
    const NodeId weight = Algebra(graph).Combine("mul", product.operands[1], scale);
    product.operands[1] = graph.Cast(weight, product.dtype);
  }
  if (form.shift) product.operands.push_back(graph.Cast(*form.shift, product.dtype));
  return graph.Add(std::move(product));
}

}  // namespace

Graph FoldIntoWeights(const Graph& graph, Choices& choices) {
  const PostDominators dominators(graph);
  const std::vector<std::vector<NodeId>> users = Users(graph);
  std::map<NodeId, NodeId> origins;  // It maps the new graph's products to their old ids.
  return Transform(graph, [&](Graph& copy, const Node& node, NodeId id) -> std::optional<NodeId> {
    if (IsProductNode(node)) return origins.try_emplace(copy.Add(node), id).first->first;
    const bool ends_kernel =
        std::ranges::all_of(users[id], [&](NodeId user) { return IsProductNode(graph[user]); });
    if (node.kind != Node::Kind::kPointwise || !ends_kernel) return std::nullopt;
    const std::optional<ChannelAffine> form = AffineReader(copy).Read(copy.Add(node));
    const auto origin = form ? origins.find(form->product) : origins.end();
    if (!form || origin == origins.end() || !dominators.AllPathsPass(origin->second, id) ||
        copy[form->product].dtype != node.dtype)
      return std::nullopt;
    // The statistics of a normalization are vectors over the channels too, but they need the
    // product.
    const NodeId folded = BuildFolded(copy, *form);
    if (DependsOn(copy, folded, form->product)) return std::nullopt;
    // A matrix's weights are often larger than its output, and cuDNN adds a bias in its own pass.
    const bool matmul = copy[form->product].kind == Node::Kind::kMatmul;
    const bool saves_a_pass = matmul ? !form->scale : !form->shift;
    if (!choices.PickFlag(choices.NextScope("fold_into_weights") + ".apply", saves_a_pass))
      return std::nullopt;
    return folded;
  });
}

}  // namespace warpsmith::fusion
