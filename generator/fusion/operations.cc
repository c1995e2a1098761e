#include "generator/fusion/operations.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

#include "common/model/tensors/dtype.h"
#include "common/model/tensors/float8.h"

namespace warpsmith::fusion {
namespace {

constexpr Operation Arithmetic(std::string_view name, int arity, std::string_view text) {
  return {name, arity, text, text, false, 1, ""};
}
constexpr Operation Predicate(std::string_view name, int arity, std::string_view text) {
  return {name, arity, text, text, true, 1, ""};
}
constexpr Operation Function(std::string_view name, int arity, std::string_view text, int cost,
                             std::string_view fast = "", std::optional<DeviceKind> only_on = {}) {
  return {name, arity, text, "", false, cost, fast, only_on};
}

// Maximum and minimum propagate NaN, as PyTorch's do.
constexpr std::array kOperations = {
    Arithmetic("cast", 1, "{0}"),
    Arithmetic("copy", 1, "{0}"),  // Its result always gets a buffer and a kernel of its own.
    Arithmetic("add", 2, "{0} + {1}"),
    Arithmetic("sub", 2, "{0} - {1}"),
    Arithmetic("mul", 2, "{0} * {1}"),
    Arithmetic("neg", 1, "-{0}"),
    Arithmetic("where", 3, "{0} ? {1} : {2}"),
    Operation{"div", 2, "{0} / {1}", "{0} / {1}", false, 8, "__fdividef({0}, {1})",
              DeviceKind::kCuda},
    Function("exact_div", 2, "{0} / {1}", 8),  // It has no fast form, and no rewrite changes it.
    Operation{"fmod", 2, "fmod$({0}, {1})", "{0} % {1}", false, 20, ""},
    Operation{"abs", 1, "fabs$({0})", "{0} < 0 ? -{0} : {0}", false, 1, ""},
    Operation{"max", 2, "{0} > {1} || {0} != {0} ? {0} : {1}", "{0} > {1} ? {0} : {1}", false, 1,
              ""},
    Operation{"min", 2, "{0} < {1} || {0} != {0} ? {0} : {1}", "{0} < {1} ? {0} : {1}", false, 1,
              ""},
    Operation{"and", 2, "", "{0} & {1}", false, 1, ""},
    Operation{"or", 2, "", "{0} | {1}", false, 1, ""},
    Operation{"xor", 2, "", "{0} ^ {1}", false, 1, ""},
    Operation{"shift_left", 2, "", "{0} << {1}", false, 1, ""},
    Operation{"shift_right", 2, "", "{0} >> {1}", false, 1, ""},
    Predicate("not", 1, "!{0}"),
    Predicate("eq", 2, "{0} == {1}"),
    Predicate("ne", 2, "{0} != {1}"),
    Predicate("lt", 2, "{0} < {1}"),
    Predicate("le", 2, "{0} <= {1}"),
    Predicate("gt", 2, "{0} > {1}"),
    Predicate("ge", 2, "{0} >= {1}"),
    Function("fmax", 2, "fmax$({0}, {1})", 1),
    Function("fmin", 2, "fmin$({0}, {1})", 1),
    Function("floor", 1, "floor$({0})", 1),
    Function("ceil", 1, "ceil$({0})", 1),
    Function("trunc", 1, "trunc$({0})", 1),
    Function("round", 1, "rint$({0})", 1),
    Function("round_float16", 1, "to_float(from_float<__half>({0}))", 2),
    Function("round_bfloat16", 1, "to_float(from_float<__nv_bfloat16>({0}))", 2),
    Function("round_float8_e4m3fn", 1, "static_cast<float>(__nv_fp8_e4m3({0}))", 4),
    Function("round_float8_e5m2", 1, "static_cast<float>(__nv_fp8_e5m2({0}))", 4),
    Function("sqrt", 1, "sqrt$({0})", 8),
    Function("rsqrt", 1, "rsqrt$({0})", 4),
    Function("exp", 1, "exp$({0})", 10, "fast_exp({0})"),
    Function("expm1", 1, "expm1$({0})", 20, "fast_expm1({0})", DeviceKind::kHost),
    Function("log", 1, "log$({0})", 20, "__logf({0})", DeviceKind::kHost),
    Function("log1p", 1, "log1p$({0})", 20, "fast_log1p({0})", DeviceKind::kHost),
    Function("pow", 2, "pow$({0}, {1})", 50),
    Function("tanh", 1, "tanh$({0})", 20, "fast_tanh({0})"),
    Function("sigmoid", 1, "1.0$ / (1.0$ + exp$(-{0}))", 20,
             "__fdividef(1.0f, 1.0f + fast_exp(-{0}))"),
    Function("erf", 1, "erf$({0})", 20, "fast_erf({0})", DeviceKind::kHost),
    Function("sin", 1, "sin$({0})", 30),
    Function("cos", 1, "cos$({0})", 30),
    Function("exp2", 1, "exp2$({0})", 8),
    Function("log2", 1, "log2$({0})", 20),
    Function("log10", 1, "log10$({0})", 20),
    Function("tan", 1, "tan$({0})", 40),
    Function("asin", 1, "asin$({0})", 40),
    Function("acos", 1, "acos$({0})", 40),
    Function("atan", 1, "atan$({0})", 40),
    Function("sinh", 1, "sinh$({0})", 40),
    Function("cosh", 1, "cosh$({0})", 40),
    Function("asinh", 1, "asinh$({0})", 40),
    Function("acosh", 1, "acosh$({0})", 40),
    Function("atanh", 1, "atanh$({0})", 40),
    Function("erfc", 1, "erfc$({0})", 40),
    Function("lgamma", 1, "lgamma$({0})", 80),
    Function("atan2", 2, "atan2$({0}, {1})", 40),
    Function("hypot", 2, "hypot$({0}, {1})", 20),
    Function("copysign", 2, "copysign$({0}, {1})", 1),
};

// Rounds to the nearest number, ties to even, in a binary format with these parameters.
double RoundToFormat(double value, int mantissa_bits, int largest_exponent) {
  value = static_cast<float>(value);
  if (value == 0 || !std::isfinite(value)) return value;
  const int unit = std::max(std::ilogb(value), 1 - largest_exponent) - mantissa_bits;
  const double rounded = std::ldexp(std::nearbyint(std::ldexp(value, -unit)), unit);
  return std::ilogb(rounded) > largest_exponent ? std::copysign(INFINITY, value) : rounded;
}

}  // namespace

const Operation* FindOperation(std::string_view name) {
  const auto* found = std::ranges::find(kOperations, name, &Operation::name);
  return found == kOperations.end() ? nullptr : found;
}

Dtype ComputeType(Dtype dtype) {
  return IsFloating(dtype) && dtype != Dtype::kFloat64 ? Dtype::kFloat32 : dtype;
}

double RoundTo(double value, Dtype dtype) {
  switch (dtype) {
    case Dtype::kFloat64: return value;
    case Dtype::kFloat32: return static_cast<float>(value);
    case Dtype::kFloat16: return RoundToFormat(value, 10, 15);
    case Dtype::kBFloat16: return RoundToFormat(value, 7, 127);
    case Dtype::kFloat8E4m3fn: return FromFloat8<E4m3>(ToFloat8<E4m3>(value));
    case Dtype::kFloat8E5m2: return FromFloat8<E5m2>(ToFloat8<E5m2>(value));
    case Dtype::kBool: return value != 0 ? 1 : 0;
    default: break;
  }
  value = std::trunc(value);
  if (SizeOf(dtype) == sizeof(int64_t)) return value;
  const double range = std::ldexp(1, static_cast<int>(8 * SizeOf(dtype)));
  const double lowest = std::string_view(ToString(dtype)).starts_with('u') ? 0 : -range / 2;
  return value - range * std::floor((value - lowest) / range);
}

std::string RoundingOperation(Dtype dtype) { return std::string("round_") + ToString(dtype); }

std::string TypeName(Dtype dtype) {
  const std::string name = ToString(dtype);
  if (name == "float64") return "double";
  if (name == "float32") return "float";
  if (name == "float16") return "__half";
  if (name == "bfloat16") return "__nv_bfloat16";
  if (IsFloating(dtype))
    return name.find("e4m3") != std::string::npos ? "__nv_fp8_e4m3" : "__nv_fp8_e5m2";
  return dtype == Dtype::kBool ? name : name + "_t";
}

std::string Literal(double value, Dtype dtype) {
  if (dtype == Dtype::kBool) return value != 0 ? "true" : "false";
  if (!IsFloating(dtype)) {
    constexpr double kLimit = 9.2e18;
    if (std::abs(value) > kLimit) return value > 0 ? "INT64_MAX" : "INT64_MIN";
    return fmt::format("{}", static_cast<int64_t>(value));
  }
  const bool wide = dtype == Dtype::kFloat64;
  if (!wide) value = static_cast<float>(value);
  if (std::isnan(value)) return "NAN";
  if (std::isinf(value)) return value > 0 ? "INFINITY" : "-INFINITY";
  std::string text = wide ? fmt::format("{}", value) : fmt::format("{}", static_cast<float>(value));
  if (text.find_first_of(".e") == std::string::npos) text += ".0";
  return wide ? text : text + "f";
}

}  // namespace warpsmith::fusion
