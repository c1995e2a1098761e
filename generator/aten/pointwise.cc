// Lowers element-wise operations. Operands take the dtype that PyTorch's promotion gave the result.
#include <cmath>
#include <limits>

#include "common/model/dtype.h"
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

// Returns whether C's remainder differs from Python's, which has the sign of the divisor.
NodeId HasOppositeSign(Call& call, NodeId remainder, NodeId divisor) {
  const NodeId zero = call.Like(divisor, 0);
  const NodeId signs_differ =
      call.Apply("ne", {call.Apply("lt", {remainder, zero}), call.Apply("lt", {divisor, zero})});
  return call.Apply("and", {call.Apply("ne", {remainder, zero}), signs_differ});
}

Nodes LowerRemainder(Call& call) {
  const NodeId a = Promoted(call, 0);
  const NodeId b = Promoted(call, 1);
  const NodeId rest = call.Apply("fmod", {a, b});
  return {
      call.Apply("where", {HasOppositeSign(call, rest, b), call.Apply("add", {rest, b}), rest})};
}

Nodes LowerDivision(Call& call) {
  const NodeId a = Promoted(call, 0);
  const NodeId b = Promoted(call, 1);
  const NodeId quotient = call.Apply("div", {a, b});
  const std::string& rounding = call["rounding_mode"].text;
  if (IsFloating(call.dtype()))
    return {rounding.empty() ? quotient : call.Apply(rounding, {quotient})};
  if (rounding != "floor") return {quotient};
  const NodeId too_large = HasOppositeSign(call, call.Apply("fmod", {a, b}), b);
  return {call.Apply("sub", {quotient, call.Convert(too_large, call.dtype())})};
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

// The tracer adds the argument `dtype`, in which PyTorch compares.
Nodes LowerComparison(Call& call) {
  const auto dtype = ParseWord<Dtype>(call["dtype"].text);
  if (!dtype) return call.Refuse("for " + call["dtype"].text);
  return ApplyDirectly(call, call.operation(), *dtype);
}

Nodes LowerWhere(Call& call) {
  return {call.Apply("where",
                     {OperandAs(call, 0, Dtype::kBool), Promoted(call, 1), Promoted(call, 2)})};
}

bool ReadsInput(const fusion::Graph& graph, NodeId node) {
  if (graph[node].kind == fusion::Node::Kind::kView) node = graph[node].operands[0];
  return graph[node].kind == fusion::Node::Kind::kInput;
}

// Kernels round only what they store, but a conversion to fp8 and back exists for its rounding.
Nodes LowerCopy(Call& call) {
  const NodeId source = call.Tensor(call.At(0));
  const Dtype from = call.DtypeOf(source);
  if (!IsFloat8(from) || from == call.dtype() || ReadsInput(call.graph(), source))
    return {Promoted(call, 0)};
  return {
      call.Apply(std::string("round_") + ToString(from), {OperandAs(call, 0, Dtype::kFloat32)})};
}

}  // namespace

Lowerings PointwiseLowerings() {
  Lowerings lowerings = {{"add", LowerAddition},
                         {"sub", LowerAddition},
                         {"div", LowerDivision},
                         {"remainder", LowerRemainder},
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
       {"mul",   "neg",   "abs",   "fmod",  "sqrt",  "rsqrt",  "exp",     "exp2",
        "expm1", "log",   "log2",  "log10", "log1p", "sin",    "cos",     "tan",
        "asin",  "acos",  "atan",  "atan2", "sinh",  "cosh",   "tanh",    "asinh",
        "acosh", "atanh", "hypot", "erf",   "erfc",  "lgamma", "sigmoid", "copysign"})
    map_to(name, name);
  for (const std::string name : {"and", "or", "xor"}) {
    map_to("bitwise_" + name, name);
    map_to("logical_" + name, name);
  }
  map_to("logical_not", "not");
  map_to("maximum", "max");
  map_to("minimum", "min");
  map_to("bitwise_left_shift", "shift_left");
  map_to("bitwise_right_shift", "shift_right");
  for (const char* name : {"floor", "ceil", "trunc", "round"}) lowerings[name] = LowerRounding;
  for (const char* name : {"eq", "ne", "lt", "le", "gt", "ge"}) lowerings[name] = LowerComparison;
  return lowerings;
}

}  // namespace warpsmith::aten
