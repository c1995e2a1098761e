// Host device: the float functions that most kernels use. They have no calls, tables or branches,
// so g++ vectorizes the loops that use them. Every operation is correctly rounded, so the results
// have the same bits in scalar and vector code and on every CPU.
//
// Each function stays within the error that the CUDA programming guide documents for it. The
// polynomials are minimax fits of the relative error of the result.
#pragma once

#include "types.h"

// The functions are constexpr because g++ also accepts libm's functions in constant expressions.
// Clang, which only lints this file, cannot evaluate their built-ins at compile time.
#ifdef __clang__
#define WARPSMITH_INLINE __forceinline__
#else
#define WARPSMITH_INLINE constexpr __forceinline__
#endif

WARPSMITH_INLINE int warpsmith_int(float x) { return __builtin_bit_cast(int, x); }
WARPSMITH_INLINE float warpsmith_float(int bits) { return __builtin_bit_cast(float, bits); }
WARPSMITH_INLINE long warpsmith_long(double x) { return __builtin_bit_cast(long, x); }
WARPSMITH_INLINE double warpsmith_from_long(long bits) { return __builtin_bit_cast(double, bits); }

// Returns `condition ? a : b` without a branch. g++ duplicates the code that follows a branch with
// a constant operand, and then often fails to vectorize it.
WARPSMITH_INLINE int warpsmith_select(bool condition, int a, int b) {
  return b ^ ((a ^ b) & -static_cast<int>(condition));
}
WARPSMITH_INLINE float warpsmith_select(bool condition, float a, float b) {
  return warpsmith_float(warpsmith_select(condition, warpsmith_int(a), warpsmith_int(b)));
}
WARPSMITH_INLINE double warpsmith_select(bool condition, double a, double b) {
  const long difference = warpsmith_long(a) ^ warpsmith_long(b);
  return warpsmith_from_long(warpsmith_long(b) ^ (difference & -static_cast<long>(condition)));
}

// Returns the smaller of x and a positive limit in one instruction. A NaN may become the limit.
WARPSMITH_INLINE float warpsmith_at_most(float x, float limit) {
  const int bits = warpsmith_int(x);
  const int highest = warpsmith_int(limit);
  return warpsmith_float(bits < highest ? bits : highest);
}

// Evaluates a polynomial by Horner's rule. The constant coefficient comes first.
WARPSMITH_INLINE float warpsmith_horner(float x, float c0, float c1, float c2, float c3, float c4) {
  const float high = __builtin_fmaf(__builtin_fmaf(c4, x, c3), x, c2);
  return __builtin_fmaf(__builtin_fmaf(high, x, c1), x, c0);
}
WARPSMITH_INLINE double warpsmith_horner(double x, double c0, double c1, double c2) {
  return __builtin_fma(__builtin_fma(c2, x, c1), x, c0);
}
WARPSMITH_INLINE double warpsmith_horner(double x, double c0, double c1, double c2, double c3,
                                         double c4) {
  return warpsmith_horner(x, c0, c1, warpsmith_horner(x, c2, c3, c4));
}

// ---- exponentials

// Adding this number rounds a float to an integer, and leaves that integer in the low bits.
constexpr float warpsmith_shifter = 0x1.8p23f;
constexpr float warpsmith_log2e = 1.44269504f;
constexpr float warpsmith_ln2 = 0.693147182f;
constexpr float warpsmith_ln2_low = -1.90465430e-9f;

// Returns x - n * log(2).
WARPSMITH_INLINE float warpsmith_reduce(float x, float n) {
  return __builtin_fmaf(n, -warpsmith_ln2_low, __builtin_fmaf(n, -warpsmith_ln2, x));
}

// Returns 2^n for `shifted` = n + warpsmith_shifter + 127.
WARPSMITH_INLINE float warpsmith_power_of_two(float shifted) {
  return warpsmith_float(warpsmith_int(shifted) << 23);
}

// Returns x * 2^n for `shifted` = n + warpsmith_shifter + 254. Two factors cover overflows and
// subnormal results. Both are zero for n = -254.
WARPSMITH_INLINE float warpsmith_scale(float x, float shifted) {
  const int first = warpsmith_int(shifted) << 22 & 0x7f800000;
  const unsigned int both = static_cast<unsigned int>(warpsmith_int(shifted)) << 23;
  return x * warpsmith_float(first) * warpsmith_float(static_cast<int>(both - first));
}

// Returns expm1(r) for |r| <= log(2) / 2.
WARPSMITH_INLINE float warpsmith_expm1_reduced(float r) {
  const float high = __builtin_fmaf(0.00019763333f, r, 0.0013932327f);
  const float p = warpsmith_horner(r, 0.5f, 0.16666666f, 0.041666493f, 0.008333544f, high);
  return __builtin_fmaf(p * r, r, r);
}

WARPSMITH_INLINE float expf(float x) {
  // A product that underflows is slow on some CPUs, and masked logits would all cause one. These
  // arguments therefore get n = -254.
  x = warpsmith_select(x < -104.0f, -176.0f, x);
  const float shifter = warpsmith_shifter + 254;
  // The remainder comes from the unbounded argument, so it propagates a NaN.
  const float shifted = __builtin_fmaf(warpsmith_at_most(x, 89.0f), warpsmith_log2e, shifter);
  const float r = warpsmith_reduce(x, shifted - shifter);
  const float p =
      warpsmith_horner(r, 0.9999997f, 0.49999148f, 0.16667649f, 0.041898157f, 0.00828962f);
  return warpsmith_scale(__builtin_fmaf(p, r, 1.0f), shifted);
}

WARPSMITH_INLINE float expm1f(float x) {
  const float bounded = warpsmith_select(x < -18.0f, -18.0f, x);
  const float shifter = warpsmith_shifter + 126;  // The scale is halved, because n can be 128.
  // The offset puts r into [-0.288, 0.406], so that the result for n = 1 is at least 0.5 and
  // cancels fewer bits.
  const float shifted =
      __builtin_fmaf(warpsmith_at_most(bounded, 89.0f), warpsmith_log2e, -0.085f) + shifter;
  const float r = warpsmith_reduce(bounded, shifted - shifter);
  const float p =
      warpsmith_horner(r, 0.5000001f, 0.16666585f, 0.041659717f, 0.008358687f, 0.0014597747f);
  const float scale = warpsmith_power_of_two(shifted);
  const float half = __builtin_fmaf(scale, __builtin_fmaf(p * r, r, r), scale - 0.5f);
  return warpsmith_select(__builtin_fabsf(x) < 0x1p-25f, x, half + half);
}

// Returns expm1(x) for |x| <= 21. The rounding error of log(2) grows with |x|, where tanh and erf
// no longer depend on it.
WARPSMITH_INLINE float warpsmith_expm1_bounded(float x) {
  const float shifter = warpsmith_shifter + 127;
  const float shifted = __builtin_fmaf(x, warpsmith_log2e, shifter);
  const float r = __builtin_fmaf(shifted - shifter, -warpsmith_ln2, x);
  const float scale = warpsmith_power_of_two(shifted);
  return __builtin_fmaf(scale, warpsmith_expm1_reduced(r), scale - 1.0f);
}

WARPSMITH_INLINE float tanhf(float x) {
  const float size = __builtin_fabsf(x);
  const float power = warpsmith_expm1_bounded(warpsmith_select(size > 10.0f, 20.0f, size + size));
  return __builtin_copysignf(power / (power + 2.0f), x);
}

// erf(a) is -expm1(log(erfc(a))), and the polynomial fits -log(erfc(a)) / a - 1 on [0, 4].
WARPSMITH_INLINE float erff(float x) {
  const float size = __builtin_fabsf(x);
  const float a = warpsmith_select(size > 4.0f, 4.0f, size);
  const float high = warpsmith_horner(a, -0.00016951175f, 0.0016756874f, -0.0006373708f,
                                      0.00011886361f, -9.388222e-06f);
  const float p = warpsmith_horner(a, 0.12837917f, 0.63661957f, 0.102776304f, -0.01914782f, high);
  return __builtin_copysignf(warpsmith_expm1_bounded(-__builtin_fmaf(p, a, a)), x);
}

// ---- logarithms

// A positive number is 2^exponent * (1 + fraction), where 1 + fraction is in [low, 2 * low).
struct warpsmith_log_parts {
  float exponent;
  float fraction;
};

WARPSMITH_INLINE warpsmith_log_parts warpsmith_split_log(float x, float low) {
  // Converting a subnormal number's bits normalizes it, and avoids a slow subnormal product.
  const int normalized = warpsmith_int(static_cast<float>(warpsmith_int(x))) - (149 << 23);
  const int bits = warpsmith_select(x < 0x1p-126f, normalized, warpsmith_int(x));
  const int offset = bits - warpsmith_int(low);
  return {static_cast<float>(offset >> 23),
          warpsmith_float((offset & 0x7fffff) + warpsmith_int(low)) - 1.0f};
}

// Returns (log1p(f) - f) / f for f in [-0.25, 0.5].
WARPSMITH_INLINE float warpsmith_log_tail(float f) {
  const float high =
      warpsmith_horner(f, -0.16646987f, 0.14478253f, -0.13163997f, 0.10469738f, -0.045121204f);
  return f * warpsmith_horner(f, -0.5f, 0.3333345f, -0.25000104f, 0.19990821f, high);
}

// Returns `result` if x is positive and finite, and otherwise the logarithm of x.
WARPSMITH_INLINE float warpsmith_log_special(float x, float result) {
  result = warpsmith_select(x < __builtin_inff(), result, x);
  result = warpsmith_select(x == 0, -__builtin_inff(), result);
  return warpsmith_select(x < 0, __builtin_nanf(""), result);
}

WARPSMITH_INLINE float logf(float x) {
  const warpsmith_log_parts parts = warpsmith_split_log(x, 0.75f);
  const float f = parts.fraction;
  const float log1p = __builtin_fmaf(warpsmith_log_tail(f), f, f);
  return warpsmith_log_special(x, __builtin_fmaf(parts.exponent, warpsmith_ln2, log1p));
}

// The rounded sum 1 + x gives only the exponent e. The fraction is (1 + x) * 2^-e - 1, which is
// computed from x itself. The signs of the terms keep the sign of a zero.
WARPSMITH_INLINE float log1pf(float x) {
  const float sum = 1.0f + x;
  const int minus_e = (warpsmith_int(0.75f) + 0x7fffff - warpsmith_int(sum)) & -0x800000;
  // The scale is 4 * 2^-e, because 2^-e may be subnormal.
  const float scale = warpsmith_float(warpsmith_int(4.0f) + minus_e);
  const float f = warpsmith_float(warpsmith_int(x) + minus_e) - __builtin_fmaf(scale, -0.25f, 1.0f);
  const float log1p = __builtin_fmaf(warpsmith_log_tail(f), f, f);
  return warpsmith_log_special(
      sum, __builtin_fmaf(static_cast<float>(minus_e), -0x1p-23f * warpsmith_ln2, log1p));
}
