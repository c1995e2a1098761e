// Host device: the fast float functions. They have no calls and no tables, so g++ vectorizes the
// loops that use them. A vector and a scalar evaluation give the same bits, as on a GPU.
#pragma once

#include "types.h"

// The argument of exp is split as x = exponent * log(2) + r, where |r| <= log(2) / 2.
struct warpsmith_exp_parts {
  int exponent;
  float expm1_of_r;
};

// x is at least -104. The polynomial is that of Cephes' expf (Moshier, 1992).
__forceinline__ warpsmith_exp_parts warpsmith_split_exp(float x) {
  const float highest = 89.0f;  // Its exp overflows.
  const float bounded = x > highest ? highest : x;
  // Adding 1.5 * 2^23 rounds to an integer, and leaves that integer in the low bits.
  const float shifter = 12582912.0f;
  const float shifted = bounded * 1.44269504088896341f + shifter;
  const float n = shifted - shifter;
  const float r = (bounded - n * 0.693359375f) + n * 2.12194440e-4f;
  float p = 1.9875691500e-4f;
  p = p * r + 1.3981999507e-3f;
  p = p * r + 8.3334519073e-3f;
  p = p * r + 4.1665795894e-2f;
  p = p * r + 1.6666665459e-1f;
  p = p * r + 5.0000001201e-1f;
  return {__builtin_bit_cast(int, shifted) - __builtin_bit_cast(int, shifter), p * r * r + r};
}

__forceinline__ float warpsmith_power_of_two(int exponent) {
  return __builtin_bit_cast(float, static_cast<unsigned int>(exponent + 127) << 23);
}

__forceinline__ float __expf(float x) {
  // A product that underflows is slow on some CPUs, and masked logits would all cause one.
  const bool underflows = x < -104.0f;
  const warpsmith_exp_parts parts = warpsmith_split_exp(underflows ? 0.0f : x);
  // The scale has two factors, because 2^128 and 2^-127 are not normal floats.
  const int half = parts.exponent >> 1;
  const float result = (parts.expm1_of_r + 1.0f) * warpsmith_power_of_two(half) *
                       warpsmith_power_of_two(parts.exponent - half);
  return underflows ? 0.0f : result;
}

__forceinline__ float warpsmith_expm1(float x) {
  const warpsmith_exp_parts parts = warpsmith_split_exp(x < -18.0f ? -18.0f : x);
  const float half_scale = warpsmith_power_of_two(parts.exponent - 1);
  const float result = 2.0f * (half_scale * parts.expm1_of_r + (half_scale - 0.5f));
  return __builtin_fabsf(x) < 0x1p-25f ? x : result;
}

__forceinline__ float __tanhf(float x) {
  const float size = __builtin_fabsf(x);
  const float power = warpsmith_expm1(size > 10.0f ? 20.0f : 2.0f * size);
  return __builtin_copysignf(power / (power + 2.0f), x);
}

// With x = 2^exponent * (1 + f) and s = f / (2 + f), log(1 + f) is the series of 2 * atanh(s).
__forceinline__ float __logf(float x) {
  const bool subnormal = x < 0x1p-126f;
  const int bits = __builtin_bit_cast(int, x * (subnormal ? 0x1p23f : 1.0f));
  const int exponent = (bits - __builtin_bit_cast(int, 0.70710678f)) >> 23;
  const float f = __builtin_bit_cast(float, bits - exponent * (1 << 23)) - 1.0f;
  const float s = f / (2.0f + f);
  const float z = s * s;
  const float tail = z * (2.0f / 3 + z * (2.0f / 5 + z * (2.0f / 7 + z * (2.0f / 9))));
  const float n = static_cast<float>(exponent) - (subnormal ? 23.0f : 0.0f);
  const float result = n * 0.693359375f + (f - (s * (f - tail) + n * 2.12194440e-4f));
  const float infinity = __builtin_inff();
  const float special = x == 0 ? -infinity : x > 0 ? infinity : __builtin_nanf("");
  return (x > 0) & (x < infinity) ? result : special;
}

__forceinline__ float warpsmith_log1p(float x) {
  const float sum = 1.0f + x;
  // This term restores what the sum's rounding lost. It is NaN if the sum is zero or infinite.
  const float lost = (x - (sum - 1.0f)) / sum;
  return __builtin_copysignf(__logf(sum) + (lost == lost ? lost : 0.0f), x);
}

// erf(x) is t / sqrt(1 + t^2), where the polynomial is a minimax fit of t / x - 1 on [0, 4]. An
// explicit fused multiply-add rounds alike on every CPU.
__forceinline__ float warpsmith_erf(float x) {
  const float square = x * x;
  float p = 2.18812602e-7f;
  p = __builtin_fmaf(p, square, -1.59310127e-6f);
  p = __builtin_fmaf(p, square, 2.51249912e-5f);
  p = __builtin_fmaf(p, square, 9.33395640e-5f);
  p = __builtin_fmaf(p, square, 1.46018877e-3f);
  p = __builtin_fmaf(p, square, 1.25898030e-2f);
  p = __builtin_fmaf(p, square, 8.04802924e-2f);
  p = __builtin_fmaf(p, square, 3.42219710e-1f);
  p = __builtin_fmaf(p, square, 1.28379211e-1f);
  const float t = __builtin_fmaf(x, p, x);
  const float result = t / __builtin_sqrtf(__builtin_fmaf(t, t, 1.0f));
  return square > 16.0f ? __builtin_copysignf(1.0f, x) : result;
}
