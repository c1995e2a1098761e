// Host device: the functions of cuda_fp16.h and cuda_bf16.h beside operators and the commonest
// conversions (half.h). Those of one number and of a pair are written once, for both types.
#pragma once

#include "half.h"
#include "rounding.h"
#include "special.h"

// ---- conversions

// The number beside the nearest one, where that lies on the wrong side of x.
template <warpsmith_rounding Rounding, typename Narrow>
inline Narrow warpsmith_narrowed(double x) {
  Narrow result(x);
  const double back = float(result);
  const bool negative = result.bits >> 15;
  if (Rounding == warpsmith_up ? back < x : Rounding == warpsmith_down && back > x)
    result.bits += (Rounding == warpsmith_up) == negative ? -1 : 1;
  if (Rounding == warpsmith_zero && fabs(back) > fabs(x)) result.bits -= 1;
  return result;
}

#define WARPSMITH_NARROWED(name, type, from)                              \
  inline type name##_rz(from x) {                                         \
    return warpsmith_narrowed<warpsmith_zero, type>(warpsmith_double(x)); \
  }                                                                       \
  inline type name##_ru(from x) {                                         \
    return warpsmith_narrowed<warpsmith_up, type>(warpsmith_double(x));   \
  }                                                                       \
  inline type name##_rd(from x) {                                         \
    return warpsmith_narrowed<warpsmith_down, type>(warpsmith_double(x)); \
  }
#define WARPSMITH_HALF_AND_WHOLE(type, kind, name, whole)         \
  inline type __##name##2##kind##_rn(whole x) { return type(x); } \
  WARPSMITH_NARROWED(__##name##2##kind, type, whole)              \
  WARPSMITH_TO_WHOLE(__##kind##2##name, type, whole, false)
#define WARPSMITH_HALF_CONVERSIONS(type, kind)                                     \
  WARPSMITH_NARROWED(__float2##kind, type, float)                                  \
  WARPSMITH_HALF_AND_WHOLE(type, kind, short, short)                               \
  WARPSMITH_HALF_AND_WHOLE(type, kind, ushort, unsigned short)                     \
  WARPSMITH_HALF_AND_WHOLE(type, kind, int, int)                                   \
  WARPSMITH_HALF_AND_WHOLE(type, kind, uint, unsigned int)                         \
  WARPSMITH_HALF_AND_WHOLE(type, kind, ll, long long)                              \
  WARPSMITH_HALF_AND_WHOLE(type, kind, ull, unsigned long long)                    \
  inline signed char __##kind##2char_rz(type x) {                                  \
    return warpsmith_to_whole<signed char>(float(x), false);                       \
  }                                                                                \
  inline unsigned char __##kind##2uchar_rz(type x) {                               \
    return warpsmith_to_whole<unsigned char>(float(x), false);                     \
  }                                                                                \
  inline type __double2##kind(double x) { return type(x); }                        \
  inline short __##kind##_as_short(type x) { return static_cast<short>(x.bits); }  \
  inline unsigned short __##kind##_as_ushort(type x) { return x.bits; }            \
  inline type __ushort_as_##kind(unsigned short x) { return type(type##_raw{x}); } \
  inline type __short_as_##kind(short x) {                                         \
    return __ushort_as_##kind(static_cast<unsigned short>(x));                     \
  }
WARPSMITH_HALF_CONVERSIONS(__half, half);
WARPSMITH_HALF_CONVERSIONS(__nv_bfloat16, bfloat16);

#define WARPSMITH_HALF_PAIRS(type, one, two)                                  \
  inline type##2 make_##two(type x, type y) { return {x, y}; }                \
  inline type##2 __halves2##two(type x, type y) { return {x, y}; }            \
  inline type##2 __##one##2##two(type x) { return {x, x}; }                   \
  inline type##2 __float2##two##_rn(float x) { return {x, x}; }               \
  inline type##2 __floats2##two##_rn(float x, float y) { return {x, y}; }     \
  inline type##2 __float22##two##_rn(float2 v) { return {v.x, v.y}; }         \
  inline float2 __##two##2float2(type##2 v) { return make_float2(v.x, v.y); } \
  inline type __low2##one(type##2 v) { return v.x; }                          \
  inline type __high2##one(type##2 v) { return v.y; }                         \
  inline float __low2float(type##2 v) { return v.x; }                         \
  inline float __high2float(type##2 v) { return v.y; }                        \
  inline type##2 __low2##two(type##2 v) { return {v.x, v.x}; }                \
  inline type##2 __high2##two(type##2 v) { return {v.y, v.y}; }               \
  inline type##2 __lowhigh2highlow(type##2 v) { return {v.y, v.x}; }          \
  inline type##2 __lows2##two(type##2 a, type##2 b) { return {a.x, b.x}; }    \
  inline type##2 __highs2##two(type##2 a, type##2 b) { return {a.y, b.y}; }
WARPSMITH_HALF_PAIRS(__half, half, half2);
WARPSMITH_HALF_PAIRS(__nv_bfloat16, bfloat16, bfloat162);

// ---- functions of one, two and three numbers, each with that of pairs

template <typename T>
inline bool warpsmith_is_nan(T x) {
  return (x.bits & 0x7fff) > (std::is_same_v<T, __half> ? 0x7c00 : 0x7f80);
}
template <typename T>
inline T warpsmith_magnitude(T x) {
  x.bits &= 0x7fff;
  return x;
}
// The larger one, with +0 above -0. A NaN loses.
template <typename T>
inline T warpsmith_larger(T a, T b) {
  if (warpsmith_is_nan(a) || warpsmith_is_nan(b)) return warpsmith_is_nan(a) ? b : a;
  return a > b || (a == b && a.bits >> 15 == 0) ? a : b;
}
template <typename T>
inline T warpsmith_not_below_zero(T x) {
  return x > T(0.0f) || warpsmith_is_nan(x) ? x : T(0.0f);
}
// a * b + c, rounded once: the product is exact, and what the sum drops makes it odd.
template <typename T>
inline T warpsmith_multiply_add(T a, T b, T c) {
  const double product = static_cast<double>(float(a)) * float(b), addend = float(c);
  const double sum = product + addend;
  const double part = sum - product;
  const double error = (product - (sum - part)) + (addend - part);
  long long bits = __double_as_longlong(sum);
  if (error != 0 && error == error && bits % 2 == 0) bits += (error > 0) == (sum > 0) ? 1 : -1;
  return T(__longlong_as_double(bits));
}

#define WARPSMITH_HALF1(type, name, pair, ...)           \
  inline type name(type a) { return type(__VA_ARGS__); } \
  inline type##2 pair(type##2 a) { return {name(a.x), name(a.y)}; }
#define WARPSMITH_HALF2(type, name, pair, ...)                   \
  inline type name(type a, type b) { return type(__VA_ARGS__); } \
  inline type##2 pair(type##2 a, type##2 b) { return {name(a.x, b.x), name(a.y, b.y)}; }
#define WARPSMITH_HALF3(type, name, pair, ...)                           \
  inline type name(type a, type b, type c) { return type(__VA_ARGS__); } \
  inline type##2 pair(type##2 a, type##2 b, type##2 c) {                 \
    return {name(a.x, b.x, c.x), name(a.y, b.y, c.y)};                   \
  }
#define WARPSMITH_HALF_ARITHMETIC(type, name, op)                \
  WARPSMITH_HALF2(type, __h##name, __h##name##2, a op b)         \
  WARPSMITH_HALF2(type, __h##name##_rn, __h##name##2_rn, a op b) \
  WARPSMITH_HALF2(type, __h##name##_sat, __h##name##2_sat, __saturatef(float(a) op float(b)))
#define WARPSMITH_HALF_MATH(type, name) WARPSMITH_HALF1(type, h##name, h2##name, name##f(float(a)))

// A comparison of numbers, of pairs as 1 and 0, as masks, and of both together.
#define WARPSMITH_HALF_COMPARE(type, name, ...)                                                \
  inline bool __h##name(type a, type b) { return __VA_ARGS__; }                                \
  inline type##2 __h##name##2(type##2 a, type##2 b) {                                          \
    return {type(__h##name(a.x, b.x) ? 1.0f : 0.0f), type(__h##name(a.y, b.y) ? 1.0f : 0.0f)}; \
  }                                                                                            \
  inline unsigned int __h##name##2_mask(type##2 a, type##2 b) {                                \
    return (__h##name(a.x, b.x) ? 0xffffu : 0u) | (__h##name(a.y, b.y) ? 0xffff0000u : 0u);    \
  }                                                                                            \
  inline bool __hb##name##2(type##2 a, type##2 b) {                                            \
    return __h##name(a.x, b.x) && __h##name(a.y, b.y);                                         \
  }

#define WARPSMITH_HALF_FUNCTIONS(type)                                                          \
  WARPSMITH_HALF_ARITHMETIC(type, add, +)                                                       \
  WARPSMITH_HALF_ARITHMETIC(type, sub, -)                                                       \
  WARPSMITH_HALF_ARITHMETIC(type, mul, *)                                                       \
  WARPSMITH_HALF2(type, __hdiv, __h2div, a / b)                                                 \
  WARPSMITH_HALF3(type, __hfma, __hfma2, warpsmith_multiply_add(a, b, c))                       \
  WARPSMITH_HALF3(type, __hfma_sat, __hfma2_sat, __saturatef(__hfma(a, b, c)))                  \
  WARPSMITH_HALF3(type, __hfma_relu, __hfma2_relu, warpsmith_not_below_zero(__hfma(a, b, c)))   \
  WARPSMITH_HALF1(type, __hneg, __hneg2, -a)                                                    \
  WARPSMITH_HALF1(type, __habs, __habs2, warpsmith_magnitude(a))                                \
  WARPSMITH_HALF2(type, __hmax, __hmax2, warpsmith_larger(a, b))                                \
  WARPSMITH_HALF2(type, __hmin, __hmin2, -warpsmith_larger(-a, -b))                             \
  WARPSMITH_HALF2(type, __hmax_nan, __hmax2_nan,                                                \
                  warpsmith_is_nan(a)   ? a                                                     \
                  : warpsmith_is_nan(b) ? b                                                     \
                                        : __hmax(a, b))                                         \
  WARPSMITH_HALF2(type, __hmin_nan, __hmin2_nan,                                                \
                  warpsmith_is_nan(a)   ? a                                                     \
                  : warpsmith_is_nan(b) ? b                                                     \
                                        : __hmin(a, b))                                         \
  WARPSMITH_HALF_COMPARE(type, eq, a == b)                                                      \
  WARPSMITH_HALF_COMPARE(type, ne, a<b || a> b)                                                 \
  WARPSMITH_HALF_COMPARE(type, lt, a < b)                                                       \
  WARPSMITH_HALF_COMPARE(type, le, a <= b)                                                      \
  WARPSMITH_HALF_COMPARE(type, gt, a > b)                                                       \
  WARPSMITH_HALF_COMPARE(type, ge, a >= b)                                                      \
  WARPSMITH_HALF_COMPARE(type, equ, !(a < b || a > b))                                          \
  WARPSMITH_HALF_COMPARE(type, neu, a != b)                                                     \
  WARPSMITH_HALF_COMPARE(type, ltu, !(a >= b))                                                  \
  WARPSMITH_HALF_COMPARE(type, leu, !(a > b))                                                   \
  WARPSMITH_HALF_COMPARE(type, gtu, !(a <= b))                                                  \
  WARPSMITH_HALF_COMPARE(type, geu, !(a < b))                                                   \
  inline bool __hisnan(type a) { return warpsmith_is_nan(a); }                                  \
  inline int __hisinf(type a) { return isinf(float(a)) ? a.bits >> 15 ? -1 : 1 : 0; }           \
  inline type##2 __hisnan2(type##2 a) { return __hneu2(a, a); }                                 \
  inline type##2 __hcmadd(type##2 a, type##2 b, type##2 c) {                                    \
    return {__hfma(-a.y, b.y, __hfma(a.x, b.x, c.x)), __hfma(a.y, b.x, __hfma(a.x, b.y, c.y))}; \
  }                                                                                             \
  WARPSMITH_HALF_MATH(type, ceil)                                                               \
  WARPSMITH_HALF_MATH(type, floor)                                                              \
  WARPSMITH_HALF_MATH(type, trunc)                                                              \
  WARPSMITH_HALF_MATH(type, rint)                                                               \
  WARPSMITH_HALF_MATH(type, sqrt)                                                               \
  WARPSMITH_HALF_MATH(type, rsqrt)                                                              \
  WARPSMITH_HALF_MATH(type, exp)                                                                \
  WARPSMITH_HALF_MATH(type, exp2)                                                               \
  WARPSMITH_HALF_MATH(type, exp10)                                                              \
  WARPSMITH_HALF_MATH(type, log)                                                                \
  WARPSMITH_HALF_MATH(type, log2)                                                               \
  WARPSMITH_HALF_MATH(type, log10)                                                              \
  WARPSMITH_HALF_MATH(type, sin)                                                                \
  WARPSMITH_HALF_MATH(type, cos)                                                                \
  WARPSMITH_HALF_MATH(type, tanh)                                                               \
  WARPSMITH_HALF1(type, hrcp, h2rcp, 1 / float(a))                                              \
  WARPSMITH_HALF1(type, htanh_approx, h2tanh_approx, tanhf(float(a)))
WARPSMITH_HALF_FUNCTIONS(__half);
WARPSMITH_HALF_FUNCTIONS(__nv_bfloat16);
