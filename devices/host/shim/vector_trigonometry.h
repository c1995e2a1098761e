// Host device: trigonometric functions of floats. They follow the rules of vector_math.h, and are
// accurate for arguments of any size.
#pragma once

#include "math.h"

// Returns sin(a + quarter_turns * pi / 2) for a >= 0, where quarter_turns is 0 or 1.
//
// The reduction is Payne and Hanek's. A large float is a multiple of a power of two, so the leading
// bits of 1 / pi add only whole turns to a / pi. Each range of arguments drops these bits and keeps
// the next 106 in two doubles.
WARPSMITH_INLINE float warpsmith_sine(float a, int quarter_turns) {
  const double x = a;
  double high = 0x1.45f306dc9c883p-2;
  double low = -0x1.6b01ec5417056p-56;
  high = warpsmith_select(x >= 0x1p50, -0x1.1b1bbead603d9p-29, high);
  low = warpsmith_select(x >= 0x1p50, 0x1.5f47d4d377037p-83, low);
  high = warpsmith_select(x >= 0x1p76, -0x1.5ac07b1505c16p-54, high);
  low = warpsmith_select(x >= 0x1p76, 0x1.a6ee06db14acdp-108, low);
  high = warpsmith_select(x >= 0x1p102, -0x1.505c1596447e5p-82, high);
  low = warpsmith_select(x >= 0x1p102, 0x1.b14acc9e21c82p-136, low);

  // The angle is (n + r) * pi, where n is an integer and |r| < 0.565.
  const double shifter = 0x1.8p52;
  const double offset = 0.5 * quarter_turns;
  const double shifted = __builtin_fma(x, high, offset) + shifter;
  const double r = __builtin_fma(x, low, __builtin_fma(x, high, offset - (shifted - shifter)));
  const double sine =
      r * warpsmith_horner(r * r, 3.14159259380257, -5.167704296812652, 2.549964608432547,
                           -0.5975884174971948, 0.07629450492844746);
  // An odd n flips the sign.
  return static_cast<float>(
      warpsmith_from_long(warpsmith_long(sine) ^ warpsmith_long(shifted) << 63));
}

WARPSMITH_INLINE float sinf(float x) {
  return warpsmith_sine(__builtin_fabsf(x), 0) * __builtin_copysignf(1.0f, x);
}

WARPSMITH_INLINE float cosf(float x) { return warpsmith_sine(__builtin_fabsf(x), 1); }

WARPSMITH_INLINE void sincosf(float x, float* sine, float* cosine) {
  *sine = sinf(x);
  *cosine = cosf(x);
}

WARPSMITH_INLINE float tanf(float x) { return sinf(x) / cosf(x); }

// For a > 1, atan(a) is pi / 2 - atan(1 / a).
WARPSMITH_INLINE float atanf(float x) {
  const float a = __builtin_fabsf(x);
  const float t = warpsmith_select(a > 1.0f, 1.0f / a, a);
  const float z = t * t;
  const float high =
      warpsmith_horner(z, -0.08401582f, 0.05792723f, -0.031148937f, 0.0108996965f, -0.0017904058f);
  const float p = warpsmith_horner(z, -0.333333f, 0.19998534f, -0.14264102f, 0.10951506f, high);
  const float angle = __builtin_fmaf(p * z, t, t);
  return __builtin_copysignf(warpsmith_select(a > 1.0f, 1.57079637f - angle, angle), x);
}

WARPSMITH_OVERLOADS1(sin);
WARPSMITH_OVERLOADS1(cos);
WARPSMITH_OVERLOADS1(tan);
WARPSMITH_OVERLOADS1(atan);

extern "C" void sincos(double, double*, double*) noexcept;
__forceinline__ void sincos(float x, float* s, float* c) { sincosf(x, s, c); }

__forceinline__ float __sinf(float x) { return sinf(x); }
__forceinline__ float __cosf(float x) { return cosf(x); }
__forceinline__ float __tanf(float x) { return tanf(x); }
__forceinline__ void __sincosf(float x, float* s, float* c) { sincosf(x, s, c); }
