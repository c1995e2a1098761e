// Host device: half and bfloat16 in software, with their operators and the conversions that nearly
// every kernel uses; halves.h has the rest. Arithmetic goes through float, which is as good as
// rounding once for + - * and / (but for bfloat16's subnormal numbers, where one result in 65,536
// is a bit off).
#pragma once

#include "math.h"

inline float warpsmith_half_to_float(unsigned short bits) {
  const unsigned int magnitude = bits & 0x7fffu;
  // Multiplying by 2^112 moves the exponent's bias and makes subnormal numbers normal.
  unsigned int word = magnitude >= 0x7c00u
                          ? 0x7f800000u | magnitude << 13
                          : __float_as_uint(__uint_as_float(magnitude << 13) * 0x1p112f);
  return __uint_as_float(word | (bits & 0x8000u) << 16);
}

inline unsigned short warpsmith_float_to_half(float value) {
  const unsigned int word = __float_as_uint(value);
  const unsigned int sign = word >> 16 & 0x8000u;
  unsigned int magnitude = word & 0x7fffffffu;
  if (magnitude > 0x7f800000u) return 0x7fff;
  if (magnitude >= 0x477ff000u)
    return static_cast<unsigned short>(sign | 0x7c00u);  // rounds past 65504
  if (magnitude < 0x38800000u) {  // subnormal: the addition aligns and rounds the bits
    const unsigned int magic = 0x3f000000u;
    magnitude = __float_as_uint(__uint_as_float(magnitude) + __uint_as_float(magic)) - magic;
  } else {
    magnitude = (magnitude + 0xfffu + (magnitude >> 13 & 1u) - 0x38000000u) >> 13;
  }
  return static_cast<unsigned short>(sign | magnitude);
}

inline float warpsmith_bf16_to_float(unsigned short bits) {
  return __uint_as_float(static_cast<unsigned int>(bits) << 16);
}

inline unsigned short warpsmith_float_to_bf16(float value) {
  const unsigned int word = __float_as_uint(value);
  if ((word & 0x7fffffffu) > 0x7f800000u) return 0x7fff;
  return static_cast<unsigned short>((word + 0x7fffu + (word >> 16 & 1u)) >> 16);
}

// A double as one of the two floats around it, the odd one unless it is a float itself: then a
// second rounding, to a narrower number, comes to what a single one would.
inline float warpsmith_odd(double x) {
  const float nearest = static_cast<float>(x);
  const unsigned int bits = __float_as_uint(nearest);
  if (x != x || nearest == x || bits % 2 == 1) return nearest;
  return __uint_as_float(fabs(static_cast<double>(nearest)) > fabs(x) ? bits - 1 : bits + 1);
}
// A whole number whose low bits say no more than whether any was set, where a double has no room.
template <typename T>
inline double warpsmith_double(T x) {
  if constexpr (sizeof(T) == 8 && std::is_integral_v<T>)
    if (x > static_cast<T>(1ll << 53) || static_cast<long long>(x) < -(1ll << 53))
      x = static_cast<T>((x & ~static_cast<T>(0xfff)) | ((x & 0xfff) != 0 ? 0x800 : 0));
  return static_cast<double>(x);
}

#define WARPSMITH_NARROW_OPERATOR(name, op)                                             \
  inline name operator op(name a, name b) { return name(float(a) op float(b)); }        \
  inline name& operator op##=(name& a, name b) { return a = a op b; }                   \
  inline name##2 operator op(name##2 a, name##2 b) { return {a.x op b.x, a.y op b.y}; } \
  inline name##2 & operator op##=(name##2 & a, name##2 b) { return a = a op b; }
#define WARPSMITH_NARROW_COMPARISON(name, op)                              \
  inline bool operator op(name a, name b) { return float(a) op float(b); } \
  inline bool operator op(name##2 a, name##2 b) { return a.x op b.x && a.y op b.y; }

// `kind` is how functions say it: __float2half.
#define WARPSMITH_NARROW(name, kind, to_float_, from_float_)                  \
  struct name##_raw {                                                         \
    unsigned short x;                                                         \
  };                                                                          \
  struct __attribute__((aligned(4))) name##2_raw {                            \
    unsigned short x, y;                                                      \
  };                                                                          \
  struct __attribute__((aligned(2))) name {                                   \
    unsigned short bits;                                                      \
    name() = default;                                                         \
    name(float v) : bits(from_float_(v)) {}                                   \
    name(double v) : bits(from_float_(warpsmith_odd(v))) {}                   \
    template <typename T, typename = std::enable_if_t<std::is_integral_v<T>>> \
    name(T v) : name(warpsmith_double(v)) {}                                  \
    name(name##_raw r) : bits(r.x) {}                                         \
    operator float() const { return to_float_(bits); }                        \
    operator name##_raw() const { return name##_raw{bits}; }                  \
  };                                                                          \
  struct __attribute__((aligned(4))) name##2 {                                \
    name x, y;                                                                \
    name##2() = default;                                                      \
    name##2(name a, name b) : x(a), y(b) {}                                   \
    name##2(name##2_raw r) : x(name##_raw{r.x}), y(name##_raw{r.y}) {}        \
    operator name##2_raw() const { return name##2_raw {x.bits, y.bits}; }     \
  };                                                                          \
  WARPSMITH_NARROW_OPERATOR(name, +)                                          \
  WARPSMITH_NARROW_OPERATOR(name, -)                                          \
  WARPSMITH_NARROW_OPERATOR(name, *)                                          \
  WARPSMITH_NARROW_OPERATOR(name, /)                                          \
  WARPSMITH_NARROW_COMPARISON(name, ==)                                       \
  WARPSMITH_NARROW_COMPARISON(name, !=)                                       \
  WARPSMITH_NARROW_COMPARISON(name, <)                                        \
  WARPSMITH_NARROW_COMPARISON(name, >)                                        \
  WARPSMITH_NARROW_COMPARISON(name, <=)                                       \
  WARPSMITH_NARROW_COMPARISON(name, >=)                                       \
  inline name operator-(name a) {                                             \
    a.bits ^= 0x8000;                                                         \
    return a;                                                                 \
  }                                                                           \
  inline name##2 operator-(name##2 a) { return {-a.x, -a.y}; }                \
  inline name __float2##kind(float x) { return name(x); }                     \
  inline name __float2##kind##_rn(float x) { return name(x); }                \
  inline float __##kind##2float(name x) { return float(x); }

WARPSMITH_NARROW(__half, half, warpsmith_half_to_float, warpsmith_float_to_half);
WARPSMITH_NARROW(__nv_bfloat16, bfloat16, warpsmith_bf16_to_float, warpsmith_float_to_bf16);
typedef __nv_bfloat162 nv_bfloat162;
typedef __nv_bfloat16 nv_bfloat16;
typedef __half half;
typedef __half2 half2;
