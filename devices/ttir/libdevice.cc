// The functions of CUDA's libdevice. Each is computed on doubles, which hold every float and every
// 32-bit integer exactly, and the caller rounds the result to its type.
#include <bit>
#include <cmath>
#include <numbers>

#include "devices/ttir/loops.h"

namespace warpsmith::ttir {
namespace {

using std::numbers::inv_sqrtpi;
using std::numbers::pi;
using std::numbers::sqrt2;

// Newton's method on log(erfc(x)), which is concave, converges from any start above the root.
double InverseErfc(double y) {
  if (!(y > 0 && y < 2)) return y == 0 ? INFINITY : y == 2 ? -INFINITY : NAN;
  if (y > 1) return -InverseErfc(2 - y);
  double x = std::sqrt(-std::log(y));
  for (int step = 0; step < 8; ++step) {
    const double value = std::erfc(x);
    x += std::log(value / y) * value / (2 * inv_sqrtpi * std::exp(-x * x));
  }
  return x;
}

// Near zero, 1 - y would lose the digits of y.
double InverseErf(double y) {
  if (!(std::fabs(y) < 0.5)) return std::copysign(InverseErfc(1 - std::fabs(y)), y);
  double x = y;
  for (int step = 0; step < 5; ++step) x -= (std::erf(x) - y) / (2 * inv_sqrtpi * std::exp(-x * x));
  return x;
}

// The reduced argument makes the zeros at integers exact.
double SinPi(double x) {
  const double nearest = std::nearbyint(x);
  return std::sin(pi * (x - nearest)) * (std::fmod(nearest, 2) == 0 ? 1 : -1);
}

// Ill-typed IR can pass any double where an integer belongs.
int64_t Whole(double x) { return std::fabs(x) <= 0x1p32 ? static_cast<int64_t>(x) : 0; }
uint32_t Word(double x) { return static_cast<uint32_t>(Whole(x)); }

double ReverseBits(double x) {
  uint32_t reversed = 0;
  for (int bit = 0; bit < 32; ++bit) reversed |= (Word(x) >> bit & 1) << (31 - bit);
  return static_cast<int32_t>(reversed);
}

double LogGamma(double x) {
  int sign = 0;
  return lgamma_r(x, &sign);  // std::lgamma writes to a global variable.
}

struct LibdeviceFunction {
  std::string_view name;
  size_t arity;
  double (*call)(double, double, double);
};

#define WARPSMITH_FUNCTION(name, arity, expression)                               \
  LibdeviceFunction {                                                             \
#name, arity,                                                                 \
        [](double x, [[maybe_unused]] double y,                                   \
           [[maybe_unused]] double z) { return static_cast<double>(expression); } \
  }
#define WARPSMITH_UNARY(name) WARPSMITH_FUNCTION(name, 1, std::name(x))
#define WARPSMITH_BINARY(name) WARPSMITH_FUNCTION(name, 2, std::name(x, y))

// The names lack the prefixes "__nv_" and "fast_", and the suffix that gives the precision.
constexpr LibdeviceFunction kLibdeviceFunctions[] = {
    WARPSMITH_UNARY(acos),
    WARPSMITH_UNARY(acosh),
    WARPSMITH_UNARY(asin),
    WARPSMITH_UNARY(asinh),
    WARPSMITH_UNARY(atan),
    WARPSMITH_UNARY(atanh),
    WARPSMITH_UNARY(cbrt),
    WARPSMITH_UNARY(ceil),
    WARPSMITH_UNARY(cos),
    WARPSMITH_UNARY(cosh),
    WARPSMITH_UNARY(erf),
    WARPSMITH_UNARY(erfc),
    WARPSMITH_UNARY(exp),
    WARPSMITH_UNARY(exp2),
    WARPSMITH_UNARY(expm1),
    WARPSMITH_UNARY(fabs),
    WARPSMITH_UNARY(floor),
    WARPSMITH_UNARY(isfinite),
    WARPSMITH_UNARY(isnan),
    WARPSMITH_UNARY(log),
    WARPSMITH_UNARY(log10),
    WARPSMITH_UNARY(log1p),
    WARPSMITH_UNARY(log2),
    WARPSMITH_UNARY(logb),
    WARPSMITH_UNARY(nearbyint),
    WARPSMITH_UNARY(rint),
    WARPSMITH_UNARY(round),
    WARPSMITH_UNARY(signbit),
    WARPSMITH_UNARY(sin),
    WARPSMITH_UNARY(sinh),
    WARPSMITH_UNARY(sqrt),
    WARPSMITH_UNARY(tan),
    WARPSMITH_UNARY(tanh),
    WARPSMITH_UNARY(tgamma),
    WARPSMITH_UNARY(trunc),
    WARPSMITH_BINARY(atan2),
    WARPSMITH_BINARY(copysign),
    WARPSMITH_BINARY(fdim),
    WARPSMITH_BINARY(fmod),
    WARPSMITH_BINARY(hypot),
    WARPSMITH_BINARY(pow),
    WARPSMITH_BINARY(remainder),
    WARPSMITH_FUNCTION(abs, 1, std::fabs(x)),
    WARPSMITH_FUNCTION(brev, 1, ReverseBits(x)),
    WARPSMITH_FUNCTION(clz, 1, std::countl_zero(Word(x))),
    WARPSMITH_FUNCTION(cospi, 1, SinPi(0.5 - std::fmod(std::fabs(x), 2))),
    WARPSMITH_FUNCTION(erfcinv, 1, InverseErfc(x)),
    WARPSMITH_FUNCTION(erfinv, 1, InverseErf(x)),
    WARPSMITH_FUNCTION(exp10, 1, std::pow(10, x)),
    WARPSMITH_FUNCTION(ffs, 1, Word(x) == 0 ? 0 : std::countr_zero(Word(x)) + 1),
    WARPSMITH_FUNCTION(finite, 1, std::isfinite(x)),
    WARPSMITH_FUNCTION(float2int_rd, 1, std::floor(x)),
    WARPSMITH_FUNCTION(float2int_rn, 1, std::nearbyint(x)),
    WARPSMITH_FUNCTION(float2int_ru, 1, std::ceil(x)),
    WARPSMITH_FUNCTION(float2int_rz, 1, std::trunc(x)),
    WARPSMITH_FUNCTION(frcp_rn, 1, 1 / x),
    WARPSMITH_FUNCTION(frsqrt_rn, 1, 1 / std::sqrt(x)),
    WARPSMITH_FUNCTION(fsqrt_rn, 1, std::sqrt(x)),
    WARPSMITH_FUNCTION(int2float_rn, 1, x),
    WARPSMITH_FUNCTION(isinf, 1, std::isinf(x)),
    WARPSMITH_FUNCTION(j0, 1, ::j0(x)),
    WARPSMITH_FUNCTION(j1, 1, ::j1(x)),
    WARPSMITH_FUNCTION(lgamma, 1, LogGamma(x)),
    WARPSMITH_FUNCTION(llrint, 1, std::nearbyint(x)),
    WARPSMITH_FUNCTION(llround, 1, std::round(x)),
    WARPSMITH_FUNCTION(normcdf, 1, std::erfc(-x / sqrt2) / 2),
    WARPSMITH_FUNCTION(normcdfinv, 1, -sqrt2* InverseErfc(2 * x)),
    WARPSMITH_FUNCTION(popc, 1, std::popcount(Word(x))),
    WARPSMITH_FUNCTION(rcbrt, 1, 1 / std::cbrt(x)),
    WARPSMITH_FUNCTION(rsqrt, 1, 1 / std::sqrt(x)),
    WARPSMITH_FUNCTION(saturate, 1, std::fmin(std::fmax(x, 0), 1)),
    WARPSMITH_FUNCTION(sinpi, 1, SinPi(x)),
    WARPSMITH_FUNCTION(y0, 1, ::y0(x)),
    WARPSMITH_FUNCTION(y1, 1, ::y1(x)),
    WARPSMITH_FUNCTION(fadd_rn, 2, x + y),
    WARPSMITH_FUNCTION(fdiv_rn, 2, x / y),
    WARPSMITH_FUNCTION(fdivide, 2, x / y),
    WARPSMITH_FUNCTION(fmul_rn, 2, (x * y)),
    WARPSMITH_FUNCTION(fsub_rn, 2, x - y),
    WARPSMITH_FUNCTION(ldexp, 2, std::ldexp(x, static_cast<int>(Whole(y)))),
    WARPSMITH_FUNCTION(powi, 2, std::pow(x, y)),
    WARPSMITH_FUNCTION(rhypot, 2, 1 / std::hypot(x, y)),
    WARPSMITH_FUNCTION(scalbn, 2, std::ldexp(x, static_cast<int>(Whole(y)))),
    WARPSMITH_FUNCTION(fma, 3, std::fma(x, y, z)),
    WARPSMITH_FUNCTION(fmaf_rn, 3, std::fma(x, y, z)),
    WARPSMITH_FUNCTION(norm3d, 3, std::hypot(x, y, z)),
};

#undef WARPSMITH_BINARY
#undef WARPSMITH_UNARY
#undef WARPSMITH_FUNCTION

}  // namespace

std::optional<int> FindLibdeviceFunction(std::string_view name, size_t arity) {
  for (const std::string_view prefix : {"__nv_", "fast_"})
    if (name.starts_with(prefix)) name.remove_prefix(prefix.size());
  const bool has_suffix = name.ends_with('f') || name.ends_with('d');
  for (const LibdeviceFunction& function : kLibdeviceFunctions)
    if (function.arity == arity &&
        (function.name == name || (has_suffix && function.name == name.substr(0, name.size() - 1))))
      return static_cast<int>(&function - kLibdeviceFunctions);
  return std::nullopt;
}

double CallLibdeviceFunction(int index, double a, double b, double c) {
  return kLibdeviceFunctions[index].call(a, b, c);
}

}  // namespace warpsmith::ttir
