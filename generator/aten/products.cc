// Lowers matrix products and convolutions.
#include <array>

#include "generator/aten/call.h"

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

}  // namespace

Lowerings ProductLowerings() {
  return {{"mm", LowerProduct},
          {"bmm", LowerProduct},
          {"addmm", LowerProductWithAddend},
          {"baddbmm", LowerProductWithAddend},
          {"convolution", LowerConvolution}};
}

}  // namespace warpsmith::aten
