// Lowers matrix products, convolutions and attention.
#include <fmt/format.h>

#include <array>
#include <cmath>

#include "common/model/tensors/dtype.h"
#include "generator/aten/call.h"
#include "generator/fusion/operations.h"

namespace warpsmith::aten {
namespace {

NodeId Multiply(Call& call, size_t first, std::optional<NodeId> bias) {
  // Equal sizes may have different expressions, so both operands take those of the result.
  Shape left = call.shape();
  Shape right = call.shape();
  left.back() = right[right.size() - 2] = call.ShapeOf(call.Tensor(call.At(first))).back();
  const NodeId a = call.Operand(call.At(first), call.dtype(), left);
  return call.graph().Matmul(a, call.Operand(call.At(first + 1), call.dtype(), right), bias);
}

Nodes LowerProduct(Call& call) { return {Multiply(call, 0, std::nullopt)}; }

NodeId Scaled(Call& call, NodeId node, const Argument& factor) {
  if (factor.constant() == 1.0) return node;
  return call.Apply("mul", {node, call.Operand(factor, call.dtype(), call.shape())});
}

// The result is beta * self + alpha * (a @ b). PyTorch does not read `self` if beta is 0.
Nodes LowerProductWithAddend(Call& call) {
  const Argument& alpha = call["alpha"];
  const Argument& beta = call["beta"];
  if (alpha.constant() == 1.0 && beta.constant() == 1.0 &&
      call.ShapeOf(call.Tensor("self")).size() == 1)
    return {Multiply(call, 1, call.Operand(call["self"], call.dtype(), {call.shape().back()}))};
  const NodeId product = Scaled(call, Multiply(call, 1, std::nullopt), alpha);
  if (beta.constant() == 0.0) return {product};
  const NodeId addend = call.Operand(call["self"], call.dtype(), call.shape());
  return {call.Apply("add", {product, Scaled(call, addend, beta)})};
}

Nodes LowerConvolution(Call& call) {
  constexpr std::array kPlain = {LibraryOp::kConv1d, LibraryOp::kConv2d, LibraryOp::kConv3d};
  constexpr std::array kTransposed = {LibraryOp::kConvTranspose1d, LibraryOp::kConvTranspose2d,
                                      LibraryOp::kConvTranspose3d};
  const size_t rank = call.shape().size() - 2;
  if (rank < 1 || rank > kPlain.size()) return call.Refuse("for this number of axes");
  fusion::Node node{.kind = fusion::Node::Kind::kConvolution,
                    .dtype = call.dtype(),
                    .shape = call.shape(),
                    .operands = {call.Tensor("input"), call.Tensor("weight")},
                    .op = (call.Flag("transposed") ? kTransposed : kPlain)[rank - 1]};
  if (!call["bias"].is_none()) node.operands.push_back(call.Tensor("bias"));
  const auto constants = [&](const char* name) {
    std::vector<int64_t> values;
    for (const Index& value : call.PerAxis(name, rank))
      values.push_back(call.Constant({.integer = value}));
    values.resize(rank);
    return values;
  };
  const Index groups = call["groups"].integer;
  node.convolution = {.stride = constants("stride"),
                      .padding = constants("padding"),
                      .dilation = constants("dilation"),
                      .output_padding = constants("output_padding"),
                      .groups = groups.constant().value_or(0)};
  if (!groups.constant()) node.indices = {groups};
  return {call.graph().Add(std::move(node))};
}

// A library step has at most a batch and a head axis, and broadcasts only the mask.
bool FitsAttentionStep(const Call& call) {
  const Shape& result = call.shape();
  if (result.size() > 4 || IsFloat8(call.dtype())) return false;
  if (!call["attn_mask"].is_none()) {
    const Dtype dtype = call.DtypeOf(call.Tensor("attn_mask"));
    if (call.Flag("is_causal") || (dtype != Dtype::kBool && dtype != call.dtype())) return false;
  }
  const Shape key = call.ShapeOf(call.Tensor("key"));
  for (const char* name : {"query", "key", "value"}) {
    const Shape shape = call.ShapeOf(call.Tensor(name));
    if (shape.size() != result.size()) return false;
    for (size_t i = 0; i + 2 < shape.size(); ++i) {
      const bool grouped =
          call.Flag("enable_gqa") && i + 3 == shape.size() && std::string_view(name) != "query";
      if (!call.AlwaysEqual(shape[i], grouped ? key[i] : result[i])) return false;
    }
  }
  return true;
}

// The tracer adds the argument `decomposed`, which is the result from products and a softmax.
Nodes LowerAttention(Call& call) {
  if (!FitsAttentionStep(call)) return {call.Tensor("decomposed")};
  fusion::Node node{.kind = fusion::Node::Kind::kAttention,
                    .dtype = call.dtype(),
                    .shape = call.shape(),
                    .op = LibraryOp::kScaledDotProductAttention};
  for (const char* name : {"query", "key", "value", "attn_mask", "decomposed"})
    if (!call[name].is_none()) node.operands.push_back(call.Tensor(name));
  for (const char* name : {"is_causal", "enable_gqa"})
    if (call.Flag(name)) node.settings[name] = "1";
  const Argument& scale = call["scale"];
  if (const auto constant = scale.constant(); constant && std::isfinite(*constant)) {
    node.settings["scale"] = fmt::format("{:#}", *constant);
  } else if (!scale.is_none()) {
    // A plan's scale is a constant, so any other scale is applied to the query.
    const Dtype wide = fusion::ComputeType(call.dtype());
    const NodeId query = call.Convert(node.operands[0], wide);
    const NodeId factor = call.Operand(scale, wide, call.ShapeOf(query));
    node.operands[0] = call.Convert(call.Apply("mul", {query, factor}), call.dtype());
    node.settings["scale"] = "1.0";
  }
  return {call.graph().Add(std::move(node))};
}

}  // namespace

Lowerings ProductLowerings() {
  return {{"mm", LowerProduct},
          {"bmm", LowerProduct},
          {"addmm", LowerProductWithAddend},
          {"baddbmm", LowerProductWithAddend},
          {"convolution", LowerConvolution},
          {"scaled_dot_product_attention", LowerAttention}};
}

}  // namespace warpsmith::aten
