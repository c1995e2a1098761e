// Lowers element-wise operations. Operands take the dtype that PyTorch's promotion gave the result.
#include <algorithm>
#include <array>
#include <cmath>
#include <limits>

#include "common/model/tensors/dtype.h"
#include "generator/aten/call.h"
#include "generator/fusion/operations.h"

namespace warpsmith::aten {
namespace {

NodeId OperandAs(Call& call, size_t position, Dtype dtype) {
  return call.Operand(call.At(position), dtype, call.shape());
}

NodeId Promoted(Call& call, size_t position) { return OperandAs(call, position, call.dtype()); }

// Applies a function of the graph to the first arguments.
Nodes ApplyDirectly(Call& call, const std::string& function, Dtype dtype) {
  Nodes operands;
  for (int i = 0; i < fusion::FindOperation(function)->arity; ++i)
    operands.push_back(OperandAs(call, static_cast<size_t>(i), dtype));
  return {call.Apply(function, operands)};
}

Nodes LowerAddition(Call& call) {
  const NodeId a = Promoted(call, 0);
  NodeId b = Promoted(call, 1);
  if (call["alpha"].constant() != 1.0)
    b = call.Apply("mul", {b, call.Operand(call["alpha"], call.dtype(), call.shape())});
  return {call.Apply(call.operation(), {a, b})};
}

NodeId WholePower(Call& call, NodeId base, int exponent) {
  if (exponent < 0)
    return call.Apply("div", {call.Like(base, 1), WholePower(call, base, -exponent)});
  if (exponent < 2) return exponent == 0 ? call.Like(base, 1) : base;
  const NodeId root = WholePower(call, base, exponent / 2);
  const NodeId square = call.Apply("mul", {root, root});
  return exponent % 2 == 0 ? square : call.Apply("mul", {square, base});
}

Nodes LowerPower(Call& call) {
  constexpr double kLargestUnrolled = 16;
  const NodeId base = Promoted(call, 0);
  const auto exponent = call.At(1).constant();
  if (exponent && std::abs(*exponent) <= kLargestUnrolled && *exponent == std::trunc(*exponent))
    return {WholePower(call, base, static_cast<int>(*exponent))};
  if (!IsFloating(call.dtype())) return call.Refuse("for integers with this exponent");
  if (exponent && std::abs(*exponent) == 0.5)
    return {call.Apply(*exponent > 0 ? "sqrt" : "rsqrt", {base})};
  return {call.Apply("pow", {base, Promoted(call, 1)})};
}

Nodes LowerClamp(Call& call) {
  NodeId value = Promoted(call, 0);
  for (const auto& [bound, function] : {std::pair("min", "max"), std::pair("max", "min")})
    if (!call[bound].is_none())
      value = call.Apply(function, {value, call.Operand(call[bound], call.dtype(), call.shape())});
  return {value};
}

Nodes LowerRelu(Call& call) {
  const NodeId x = Promoted(call, 0);
  return {call.Apply("max", {x, call.Like(x, 0)})};
}

Nodes LowerReciprocal(Call& call) { return {WholePower(call, Promoted(call, 0), -1)}; }

Nodes LowerSign(Call& call) {
  const NodeId x = Promoted(call, 0);
  const auto compared = [&](const char* comparison) {
    return call.Convert(call.Apply(comparison, {x, call.Like(x, 0)}), call.dtype());
  };
  const NodeId positive = compared("gt");
  return {call.Apply("sub", {positive, compared("lt")})};
}

Nodes LowerRounding(Call& call) {
  const NodeId x = Promoted(call, 0);
  return {IsFloating(call.dtype()) ? call.Apply(call.operation(), {x}) : x};
}

Nodes LowerClassification(Call& call) {
  const NodeId x = call.Tensor("self");
  if (!IsFloating(call.DtypeOf(x))) return {call.Integer(0, Dtype::kBool, call.shape())};
  if (call.operation() == "isnan") return {call.Apply("ne", {x, x})};
  const NodeId infinity = call.Like(x, std::numeric_limits<double>::infinity());
  return {call.Apply("eq", {call.Apply("abs", {x}), infinity})};
}

Nodes LowerComplement(Call& call) {
  const NodeId x = Promoted(call, 0);
  if (call.dtype() == Dtype::kBool) return {call.Apply("not", {x})};
  return {call.Apply("xor", {x, call.Like(x, -1)})};
}

// C leaves a shift undefined if its distance is negative or reaches the width. In PyTorch it shifts
// out all bits.
Nodes LowerShift(Call& call) {
  const bool left = call.operation() == "bitwise_left_shift";
  const std::string shift = left ? "shift_left" : "shift_right";
  const NodeId x = Promoted(call, 0);
  const NodeId distance = Promoted(call, 1);
  const auto last = static_cast<double>(8 * SizeOf(call.dtype()) - 1);
  if (const double given = call.At(1).constant().value_or(-1); given >= 0 && given <= last)
    return {call.Apply(shift, {x, distance})};
  const NodeId bounded = call.Apply("and", {distance, call.Like(x, last)});
  const NodeId in_range = call.Apply("eq", {bounded, distance});
  const NodeId almost_all = call.Apply(shift, {x, call.Like(x, last)});
  const NodeId all = left ? call.Like(x, 0) : call.Apply(shift, {almost_all, call.Like(x, 1)});
  return {call.Apply("where", {in_range, call.Apply(shift, {x, bounded}), all})};
}

// The tracer adds the argument `dtype`, in which PyTorch compares.
Nodes LowerComparison(Call& call) {
  const auto dtype = ParseWord<Dtype>(call["dtype"].text);
  if (!dtype) return call.Refuse("for " + call["dtype"].text);
  const NodeId first = call.Rounded(call.At(0), *dtype, call.shape());
  return {call.Apply(call.operation(), {first, call.Rounded(call.At(1), *dtype, call.shape())})};
}

Nodes LowerWhere(Call& call) {
  return {call.Apply("where",
                     {OperandAs(call, 0, Dtype::kBool), Promoted(call, 1), Promoted(call, 2)})};
}

// The reference's own conversions round. Those within a decomposition keep float32's precision.
Nodes LowerCopy(Call& call) {
  constexpr auto kConversions =
      std::to_array<std::string_view>({"to", "_to_copy", "type_as", "copy", "copy_"});
  // A GPU would clamp a negative number, which PyTorch wraps around.
  if (call.dtype() == Dtype::kUint8 && IsFloating(call.DtypeOf(call.Tensor(call.At(0)))))
    return {OperandAs(call, 0, Dtype::kInt32)};
  if (IsFloat8(call.dtype()) || std::ranges::count(kConversions, call.origin()) > 0)
    return {call.Rounded(call.At(0), call.dtype(), call.shape())};
  return {Promoted(call, 0)};
}

}  // namespace

Lowerings PointwiseLowerings() {
  Lowerings lowerings = {{"add", LowerAddition},
                         {"sub", LowerAddition},
                         {"pow", LowerPower},
                         {"reciprocal", LowerReciprocal},
                         {"clamp", LowerClamp},
                         {"clamp_min", LowerClamp},
                         {"clamp_max", LowerClamp},
                         {"relu", LowerRelu},
                         {"sign", LowerSign},
                         {"isnan", LowerClassification},
                         {"isinf", LowerClassification},
                         {"bitwise_not", LowerComplement},
                         {"where", LowerWhere},
                         {"_to_copy", LowerCopy},
                         {"copy", LowerCopy}};
  const auto map_to = [&](const std::string& operation, const std::string& function) {
    lowerings[operation] = [function](Call& call) {
      return ApplyDirectly(call, function, call.dtype());
    };
  };
  for (const char* name :
       {"mul",   "neg",   "abs",   "sqrt",  "rsqrt",  "exp",     "exp2",    "expm1",
        "log",   "log2",  "log10", "log1p", "sin",    "cos",     "tan",     "asin",
        "acos",  "atan",  "atan2", "sinh",  "cosh",   "tanh",    "asinh",   "acosh",
        "atanh", "hypot", "erf",   "erfc",  "lgamma", "sigmoid", "copysign"})
    map_to(name, name);
  for (const std::string name : {"and", "or", "xor"}) {
    map_to("bitwise_" + name, name);
    map_to("logical_" + name, name);
  }
  map_to("logical_not", "not");
  map_to("maximum", "max");
  map_to("minimum", "min");
  for (const char* name : {"bitwise_left_shift", "bitwise_right_shift"})
    lowerings[name] = LowerShift;
  for (const char* name : {"floor", "ceil", "trunc", "round"}) lowerings[name] = LowerRounding;
  for (const char* name : {"eq", "ne", "lt", "le", "gt", "ge"}) lowerings[name] = LowerComparison;
  return lowerings;
}

}  // namespace warpsmith::aten
