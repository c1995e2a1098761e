// Host device: the e4m3 and e5m2 numbers of <cuda_fp8.h>. As in CUDA, they have no arithmetic, all
// conversions are explicit, and constructors round to nearest even and saturate.
#pragma once

#include "common/model/tensors/float8.h"
#include "half.h"
#include "rounding.h"

using __nv_fp8_storage_t = unsigned char;
using __nv_fp8x2_storage_t = unsigned short;
using __nv_fp8x4_storage_t = unsigned int;

// These macros map a name to itself, so that parts.awk lists the enums and their enumerators.
#define __nv_saturation_t __nv_saturation_t
#define __nv_fp8_interpretation_t __nv_fp8_interpretation_t
#define __NV_NOSAT __NV_NOSAT
#define __NV_SATFINITE __NV_SATFINITE
#define __NV_E4M3 __NV_E4M3
#define __NV_E5M2 __NV_E5M2
enum __nv_saturation_t { __NV_NOSAT, __NV_SATFINITE };
enum __nv_fp8_interpretation_t { __NV_E4M3, __NV_E5M2 };

inline __nv_fp8_storage_t __nv_cvt_double_to_fp8(double x, __nv_saturation_t saturate,
                                                 __nv_fp8_interpretation_t format) {
  if (__builtin_isnan(x)) return 0x7f;
  return format == __NV_E4M3 ? warpsmith::ToFloat8<warpsmith::E4m3>(x, saturate == __NV_SATFINITE)
                             : warpsmith::ToFloat8<warpsmith::E5m2>(x, saturate == __NV_SATFINITE);
}
inline __nv_fp8x2_storage_t __nv_cvt_double2_to_fp8x2(double2 x, __nv_saturation_t saturate,
                                                      __nv_fp8_interpretation_t format) {
  return static_cast<__nv_fp8x2_storage_t>(__nv_cvt_double_to_fp8(x.y, saturate, format) << 8 |
                                           __nv_cvt_double_to_fp8(x.x, saturate, format));
}

// Converts one number and a pair. `value` is the type that turns their components into float.
#define WARPSMITH_TO_FP8(name, one, pair, value, pair_value)                                   \
  inline __nv_fp8_storage_t __nv_cvt_##name##_to_fp8(one x, __nv_saturation_t saturate,        \
                                                     __nv_fp8_interpretation_t format) {       \
    return __nv_cvt_double_to_fp8(float(value(x)), saturate, format);                          \
  }                                                                                            \
  inline __nv_fp8x2_storage_t __nv_cvt_##name##2_to_fp8x2(pair x, __nv_saturation_t saturate,  \
                                                          __nv_fp8_interpretation_t format) {  \
    const pair_value both(x);                                                                  \
    return __nv_cvt_double2_to_fp8x2(double2{float(both.x), float(both.y)}, saturate, format); \
  }
WARPSMITH_TO_FP8(float, float, float2, float, float2)
WARPSMITH_TO_FP8(halfraw, __half_raw, __half2_raw, __half, __half2)
WARPSMITH_TO_FP8(bfloat16raw, __nv_bfloat16_raw, __nv_bfloat162_raw, __nv_bfloat16, __nv_bfloat162)

// Returns the number in the low byte of `bits`.
inline float warpsmith_fp8_to_float(unsigned int bits, __nv_fp8_interpretation_t format) {
  const auto low = static_cast<unsigned char>(bits);
  return format == __NV_E4M3 ? warpsmith::FromFloat8<warpsmith::E4m3>(low)
                             : warpsmith::FromFloat8<warpsmith::E5m2>(low);
}
inline __half_raw __nv_cvt_fp8_to_halfraw(__nv_fp8_storage_t x, __nv_fp8_interpretation_t format) {
  return __half(warpsmith_fp8_to_float(x, format));
}
inline __half2_raw __nv_cvt_fp8x2_to_halfraw2(__nv_fp8x2_storage_t x,
                                              __nv_fp8_interpretation_t format) {
  return __half2(__half(warpsmith_fp8_to_float(x, format)),
                 __half(warpsmith_fp8_to_float(x >> 8, format)));
}

// Packs two numbers into the low 16 bits, the first one lowest.
template <typename Number>
inline unsigned int warpsmith_fp8_pair(Number x, Number y, __nv_fp8_interpretation_t format) {
  return __nv_cvt_double2_to_fp8x2(double2{static_cast<double>(x), static_cast<double>(y)},
                                   __NV_SATFINITE, format);
}

#define WARPSMITH_FP8(name, format)                                                                \
  struct __nv_fp8_##name {                                                                         \
    __nv_fp8_storage_t __x;                                                                        \
    __nv_fp8_##name() = default;                                                                   \
    explicit __nv_fp8_##name(double x) : __x(__nv_cvt_double_to_fp8(x, __NV_SATFINITE, format)) {} \
    explicit __nv_fp8_##name(float x) : __nv_fp8_##name(static_cast<double>(x)) {}                 \
    explicit __nv_fp8_##name(__half x) : __nv_fp8_##name(float(x)) {}                              \
    explicit __nv_fp8_##name(__nv_bfloat16 x) : __nv_fp8_##name(float(x)) {}                       \
    template <typename T, typename = std::enable_if_t<std::is_integral_v<T>>>                      \
    explicit __nv_fp8_##name(T x) : __nv_fp8_##name(static_cast<float>(x)) {}                      \
    explicit operator float() const { return warpsmith_fp8_to_float(__x, format); }                \
    explicit operator double() const { return float(*this); }                                      \
    explicit operator __half() const { return __half(float(*this)); }                              \
    explicit operator __nv_bfloat16() const { return __nv_bfloat16(float(*this)); }                \
    explicit operator bool() const { return (__x & 0x7f) != 0; }                                   \
    template <typename T, typename = std::enable_if_t<std::is_integral_v<T>>>                      \
    explicit operator T() const {                                                                  \
      return warpsmith_to_whole<T>(float(*this), false);                                           \
    }                                                                                              \
  };                                                                                               \
  struct __nv_fp8x2_##name {                                                                       \
    __nv_fp8x2_storage_t __x;                                                                      \
    __nv_fp8x2_##name() = default;                                                                 \
    explicit __nv_fp8x2_##name(double2 v) : __x(warpsmith_fp8_pair(v.x, v.y, format)) {}           \
    explicit __nv_fp8x2_##name(float2 v) : __x(warpsmith_fp8_pair(v.x, v.y, format)) {}            \
    explicit __nv_fp8x2_##name(__half2 v) : __x(warpsmith_fp8_pair(v.x, v.y, format)) {}           \
    explicit __nv_fp8x2_##name(__nv_bfloat162 v) : __x(warpsmith_fp8_pair(v.x, v.y, format)) {}    \
    explicit operator __half2() const { return __nv_cvt_fp8x2_to_halfraw2(__x, format); }          \
    explicit operator float2() const {                                                             \
      return {warpsmith_fp8_to_float(__x, format), warpsmith_fp8_to_float(__x >> 8, format)};      \
    }                                                                                              \
  };                                                                                               \
  struct __nv_fp8x4_##name {                                                                       \
    __nv_fp8x4_storage_t __x;                                                                      \
    __nv_fp8x4_##name() = default;                                                                 \
    explicit __nv_fp8x4_##name(double4 v) : __x(pack(v.x, v.y, v.z, v.w)) {}                       \
    explicit __nv_fp8x4_##name(float4 v) : __x(pack(v.x, v.y, v.z, v.w)) {}                        \
    explicit __nv_fp8x4_##name(__half2 low, __half2 high)                                          \
        : __x(pack(low.x, low.y, high.x, high.y)) {}                                               \
    explicit __nv_fp8x4_##name(__nv_bfloat162 low, __nv_bfloat162 high)                            \
        : __x(pack(low.x, low.y, high.x, high.y)) {}                                               \
    explicit operator float4() const {                                                             \
      return {warpsmith_fp8_to_float(__x, format), warpsmith_fp8_to_float(__x >> 8, format),       \
              warpsmith_fp8_to_float(__x >> 16, format),                                           \
              warpsmith_fp8_to_float(__x >> 24, format)};                                          \
    }                                                                                              \
                                                                                                   \
   private:                                                                                        \
    template <typename Number>                                                                     \
    static unsigned int pack(Number x, Number y, Number z, Number w) {                             \
      return warpsmith_fp8_pair(z, w, format) << 16 | warpsmith_fp8_pair(x, y, format);            \
    }                                                                                              \
  }
WARPSMITH_FP8(e4m3, __NV_E4M3);
WARPSMITH_FP8(e5m2, __NV_E5M2);
