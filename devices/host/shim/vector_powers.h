// Host device: powers, roots, logarithms to other bases and the functions that build on them. They
// follow the rules of vector_math.h.
#pragma once

#include "math.h"

WARPSMITH_INLINE float exp2f(float x) {
  x = warpsmith_select(x < -151.0f, -254.0f, x);
  const float shifter = warpsmith_shifter + 254;
  const float shifted = warpsmith_at_most(x, 129.0f) + shifter;
  const float r = x - (shifted - shifter);
  const float p =
      warpsmith_horner(r, 0.693147f, 0.24022247f, 0.055507112f, 0.009671294f, 0.0013269406f);
  return warpsmith_scale(__builtin_fmaf(p, r, 1.0f), shifted);
}

WARPSMITH_INLINE float exp10f(float x) {
  x = warpsmith_select(x < -46.0f, -76.5f, x);
  const float shifter = warpsmith_shifter + 254;
  const float shifted = __builtin_fmaf(warpsmith_at_most(x, 39.0f), 3.32192809f, shifter);
  const float n = shifted - shifter;
  const float r = __builtin_fmaf(n, 1.4320989e-8f, __builtin_fmaf(n, -0.30103001f, x));
  return warpsmith_scale(warpsmith_expm1_reduced(r * 2.30258512f) + 1.0f, shifted);
}

WARPSMITH_INLINE float log2f(float x) {
  const warpsmith_log_parts parts = warpsmith_split_log(x, 0.70710678f);
  const float f = parts.fraction;
  const float high =
      warpsmith_horner(f, -0.23956844f, 0.20448811f, -0.19138132f, 0.18707235f, -0.11026165f);
  const float p = warpsmith_horner(f, -0.72134733f, 0.4808982f, -0.36069864f, 0.2885714f, high);
  const float tail = f * __builtin_fmaf(p, f, 1.925963e-8f);
  return warpsmith_log_special(x, parts.exponent + __builtin_fmaf(f, warpsmith_log2e, tail));
}

WARPSMITH_INLINE float log10f(float x) {
  const warpsmith_log_parts parts = warpsmith_split_log(x, 0.75f);
  const float f = parts.fraction;
  const float log10e = 0.434294492f;
  const float tail = __builtin_fmaf(warpsmith_log_tail(f), log10e, -1.010305e-8f);
  const float low =
      __builtin_fmaf(f, log10e, __builtin_fmaf(f, tail, parts.exponent * -1.4320989e-8f));
  return warpsmith_log_special(x, __builtin_fmaf(parts.exponent, 0.30103001f, low));
}

// Returns exp(a) / 2 for a >= 0, which is finite for some a whose exp is not.
WARPSMITH_INLINE float warpsmith_half_exp(float a) {
  const float shifter = warpsmith_shifter + 253;
  const float shifted = __builtin_fmaf(warpsmith_at_most(a, 90.0f), warpsmith_log2e, shifter);
  const float r = warpsmith_reduce(a, shifted - shifter);
  return warpsmith_scale(warpsmith_expm1_reduced(r) + 1.0f, shifted);
}

WARPSMITH_INLINE float coshf(float x) {
  const float half = warpsmith_half_exp(__builtin_fabsf(x));
  return half + 0.25f / half;
}

WARPSMITH_INLINE float sinhf(float x) {
  const float a = __builtin_fabsf(x);
  const float half = warpsmith_half_exp(a);
  const float z = a * a;
  const float p = __builtin_fmaf(__builtin_fmaf(0.00020372833f, z, 0.008330274f), z, 0.16666716f);
  const float small = __builtin_fmaf(p * z, a, a);
  return __builtin_copysignf(warpsmith_select(a < 1.0f, small, half - 0.25f / half), x);
}

// With t = 1 / (a + 2), the polynomial fits erfc(a) * exp(a^2) / t for a in [0, 10.1].
WARPSMITH_INLINE float erfcf(float x) {
  const float size = __builtin_fabsf(x);
  const float a = warpsmith_select(size > 10.1f, 10.1f, size);
  const double t = 1 / (static_cast<double>(a) + 2);
  double p = warpsmith_horner(t, -3.3575903615017015, -72.98966245322734, 193.75849204967588,
                              -194.44405493143816, 72.85564166862382);
  p = warpsmith_horner(t, 1.9609816133363496, 2.9746467532155676, 1.7194289106776008,
                       2.4389518887506956, p);
  p = warpsmith_horner(t, 0.5641765561612018, 1.1290321695355372, p);
  const float square = a * a;
  const float shifter = warpsmith_shifter + 254;
  const float shifted = __builtin_fmaf(square, -warpsmith_log2e, shifter);
  const float r = warpsmith_reduce(-square, shifted - shifter) - __builtin_fmaf(a, a, -square);
  const float factor = static_cast<float>(p * t);
  const float result =
      warpsmith_scale(__builtin_fmaf(factor, warpsmith_expm1_reduced(r), factor), shifted);
  return warpsmith_select(x < 0, 2.0f - result, result);
}

// One Newton step refines 2^(log2(a) / 3).
WARPSMITH_INLINE float cbrtf(float x) {
  const float a = __builtin_fabsf(x);
  const float y = exp2f(log2f(a) * (1.0f / 3));
  const float root = y + __builtin_fmaf(-y, y, a / y) / (3.0f * y);
  return warpsmith_select(a + a == a, x, __builtin_copysignf(root, x));
}

// The logarithm is a double, because the result's exponent multiplies its error.
WARPSMITH_INLINE float warpsmith_general_pow(float x, float y) {
  const float a = __builtin_fabsf(x);
  const warpsmith_log_parts parts = warpsmith_split_log(a, 0.70710678f);
  const double f = parts.fraction;
  double p = __builtin_fma(-0.08631435948835124, f, 0.15484307201740388);
  p = warpsmith_horner(f, 0.2060959605199649, -0.1790462721989326, 0.15900499025430162,
                       -0.1569898349644837, p);
  p = warpsmith_horner(f, 0.48089832060855525, -0.3606727999993777, 0.2885406537372634,
                       -0.24050420273825407, p);
  p = warpsmith_horner(f, 1.4426950409395682, -0.7213475252165198, p);
  // Every larger exponent, infinity included, is an even integer and gives the same result.
  y = warpsmith_select(__builtin_fabsf(y) > 0x1p40f, __builtin_copysignf(0x1p40f, y), y);
  const double z = __builtin_fma(p, f, parts.exponent) * y;
  const double rounded = (z + 0x1.8p52) - 0x1.8p52;
  const double r = z - rounded;
  double q = warpsmith_horner(r, 0.009618437345486806, 0.0013398874773234146, 0.000153533654726361);
  q = warpsmith_horner(r, 1.0, 0.6931472028559701, 0.24022647913719486, 0.055503324699042, q);

  // A base of zero or infinity gives zero or infinity.
  const float extreme = __builtin_copysignf(256.0f, (a - 1.0f) * y);
  float n = warpsmith_select(a + a == a, extreme, static_cast<float>(rounded));
  n = warpsmith_select(n < -151.0f, -254.0f, warpsmith_at_most(n, 129.0f));
  float result = warpsmith_scale(static_cast<float>(q), n + (warpsmith_shifter + 254));

  const float whole = __builtin_truncf(y);
  const bool odd = __builtin_fabsf(y - 2.0f * __builtin_truncf(0.5f * y)) == 1.0f;
  result = warpsmith_select(odd, __builtin_copysignf(result, x), result);
  const bool undefined = (x != x) | ((x < 0) & (a < __builtin_inff()) & (whole != y));
  result = warpsmith_select(undefined, __builtin_nanf(""), result);
  return warpsmith_select((x == 1.0f) | (y == 0), 1.0f, result);
}

// A common constant exponent needs no logarithm.
WARPSMITH_INLINE float powf(float x, float y) {
  if (__builtin_constant_p(y)) {
    if (y == 1.0f) return x;
    if (y == 2.0f) return x * x;
    if (y == 3.0f) return x * x * x;
    if (y == -1.0f) return 1.0f / x;
    if (y == 0.5f) return warpsmith_select(x == -__builtin_inff(), -x, __builtin_sqrtf(x) + 0.0f);
  }
  return warpsmith_general_pow(x, y);
}

WARPSMITH_OVERLOADS1(exp2);
WARPSMITH_OVERLOADS1(exp10);
WARPSMITH_OVERLOADS1(log2);
WARPSMITH_OVERLOADS1(log10);
WARPSMITH_OVERLOADS1(cbrt);
WARPSMITH_OVERLOADS1(sinh);
WARPSMITH_OVERLOADS1(cosh);
WARPSMITH_OVERLOADS1(erfc);

extern "C" double pow(double, double) noexcept;
__forceinline__ float pow(float x, float y) { return powf(x, y); }
__forceinline__ float pow(float x, int y) { return powf(x, static_cast<float>(y)); }
inline double pow(double x, int y) { return pow(x, static_cast<double>(y)); }
inline double pow(int x, int y) { return pow(static_cast<double>(x), static_cast<double>(y)); }
inline double pow(float x, double y) { return pow(static_cast<double>(x), y); }
inline double pow(double x, float y) { return pow(x, static_cast<double>(y)); }
namespace std {
using ::pow;
using ::powf;
}  // namespace std

__forceinline__ float __exp10f(float x) { return exp10f(x); }
__forceinline__ float __log2f(float x) { return log2f(x); }
__forceinline__ float __log10f(float x) { return log10f(x); }
__forceinline__ float __powf(float x, float y) { return powf(x, y); }
