// Lowers divisions and remainders with PyTorch's rounding and signs.
#include "common/model/tensors/dtype.h"
#include "generator/aten/call.h"
#include "generator/fusion/operations.h"

namespace warpsmith::aten {
namespace {

// An integer division by 0 or -1 can trap on a CPU, so it divides by 1 instead.
NodeId SafeDivisor(Call& call, NodeId divisor) {
  if (IsFloating(call.dtype())) return divisor;
  if (const fusion::Node& node = call.graph()[divisor];
      node.kind == fusion::Node::Kind::kConstant && node.value != 0 && node.value != -1)
    return divisor;
  const NodeId zero = call.Apply("eq", {divisor, call.Like(divisor, 0)});
  const NodeId traps =
      call.Apply("or", {zero, call.Apply("eq", {divisor, call.Like(divisor, -1)})});
  return call.Apply("where", {traps, call.Like(divisor, 1), divisor});
}

// Returns whether C's remainder differs from Python's, which has the sign of the divisor.
NodeId HasOppositeSign(Call& call, NodeId remainder, NodeId divisor) {
  const NodeId zero = call.Like(divisor, 0);
  const NodeId signs_differ =
      call.Apply("ne", {call.Apply("lt", {remainder, zero}), call.Apply("lt", {divisor, zero})});
  return call.Apply("and", {call.Apply("ne", {remainder, zero}), signs_differ});
}

Nodes LowerRemainder(Call& call) {
  const NodeId a = call.Rounded(call.At(0), call.dtype(), call.shape());
  const NodeId b = SafeDivisor(call, call.Rounded(call.At(1), call.dtype(), call.shape()));
  const NodeId rest = call.Apply("fmod", {a, b});
  if (call.operation() == "fmod") return {rest};
  return {
      call.Apply("where", {HasOppositeSign(call, rest, b), call.Apply("add", {rest, b}), rest})};
}

NodeId IntegerQuotient(Call& call, NodeId a, NodeId given, bool floors) {
  const NodeId b = SafeDivisor(call, given);
  NodeId quotient = call.Apply("div", {a, b});
  if (b != given) {
    const NodeId negates = call.Apply("eq", {given, call.Like(given, -1)});
    quotient = call.Apply("where", {negates, call.Apply("neg", {a}), quotient});
  }
  if (!floors) return quotient;
  const NodeId too_large = HasOppositeSign(call, call.Apply("fmod", {a, b}), b);
  return call.Apply("sub", {quotient, call.Convert(too_large, call.dtype())});
}

// The floor of a rounded quotient can be one too large, as in 1 // 0.1. PyTorch and Python subtract
// the exact remainder first, and round the resulting quotient to the nearest integer.
NodeId FlooredQuotient(Call& call, NodeId a, NodeId b) {
  const Dtype dtype = call.DtypeOf(a);
  const NodeId zero = call.Like(a, 0);
  const NodeId rest = call.Apply("fmod", {a, b});
  const NodeId truncated = call.Apply("exact_div", {call.Apply("sub", {a, rest}), b});
  const NodeId close =
      call.Apply("sub", {truncated, call.Convert(HasOppositeSign(call, rest, b), dtype)});
  const NodeId below = call.Apply("floor", {close});
  const NodeId rounds_up = call.Apply("gt", {call.Apply("sub", {close, below}), call.Like(a, 0.5)});
  const NodeId nearest = call.Apply("add", {below, call.Convert(rounds_up, dtype)});
  const NodeId plain = call.Apply("exact_div", {a, b});
  const NodeId with_sign = call.Apply("copysign", {nearest, plain});
  return call.Apply("where", {call.Apply("eq", {b, zero}), plain, with_sign});
}

Nodes LowerDivision(Call& call) {
  const std::string& rounding = call["rounding_mode"].text;
  const Dtype dtype = rounding.empty() ? call.dtype() : fusion::ComputeType(call.dtype());
  const NodeId a = call.Operand(call.At(0), dtype, call.shape());
  const NodeId b = call.Operand(call.At(1), dtype, call.shape());
  if (!IsFloating(dtype)) return {IntegerQuotient(call, a, b, rounding == "floor")};
  if (rounding.empty()) return {call.Apply("div", {a, b})};
  if (rounding == "floor") return {FlooredQuotient(call, a, b)};
  return {call.Apply("trunc", {call.Apply("exact_div", {a, b})})};
}

}  // namespace

Lowerings DivisionLowerings() {
  return {{"div", LowerDivision}, {"remainder", LowerRemainder}, {"fmod", LowerRemainder}};
}

}  // namespace warpsmith::aten
