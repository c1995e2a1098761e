// The host side of CUDA's 16-bit floating-point types. Arithmetic goes through float.
#pragma once

#include <type_traits>

#include "vector_types.h"

// Converts between double and a 16-bit IEEE format, rounding to nearest with ties to even.
template <int kMantissaBits>
struct WarpsmithFloat16 {
  static constexpr int kBias = (1 << (14 - kMantissaBits)) - 1;
  static constexpr unsigned int kInfinity = 0x7FFFU >> kMantissaBits << kMantissaBits;

  static unsigned short Encode(double value) {
    if (value != value) return 0x7FFF;
    const double magnitude = __builtin_fabs(value);
    double code = kInfinity;
    if (magnitude < __builtin_ldexp(1, kBias + 1)) {
      // Subnormal numbers share the lowest exponent. A carry out of the mantissa raises it.
      const bool subnormal = magnitude < __builtin_ldexp(1, 1 - kBias);
      const int exponent = subnormal ? 1 - kBias : __builtin_ilogb(magnitude);
      code = ((exponent + kBias - 1) << kMantissaBits) +
             __builtin_rint(__builtin_ldexp(magnitude, kMantissaBits - exponent));
    }
    return static_cast<unsigned short>(code + (__builtin_signbit(value) ? 0x8000 : 0));
  }

  static float Decode(unsigned short bits) {
    const unsigned int code = bits & 0x7FFFU;
    if (code > kInfinity) return __builtin_nanf("");
    const int biased = code >> kMantissaBits == 0 ? 1 : static_cast<int>(code >> kMantissaBits);
    const float steps = static_cast<float>(code - ((biased - 1) << kMantissaBits));
    const float magnitude = code == kInfinity
                                ? __builtin_inff()
                                : __builtin_ldexpf(steps, biased - kBias - kMantissaBits);
    return bits == code ? magnitude : -magnitude;
  }
};

#define WARPSMITH_NARROW_ARITHMETIC(T, op, word)                               \
  inline T operator op(T a, T b) { return float(a) op float(b); }              \
  inline T& operator op##=(T& a, T b) { return a = a op b; }                   \
  inline T##2 operator op(T##2 a, T##2 b) { return {a.x op b.x, a.y op b.y}; } \
  inline T __h##word(T a, T b) { return a op b; }                              \
  inline T##2 __h##word##2(T##2 a, T##2 b) { return a op b; }
#define WARPSMITH_NARROW_COMPARISON(T, op, word)                     \
  inline bool operator op(T a, T b) { return float(a) op float(b); } \
  inline bool __h##word(T a, T b) { return a op b; }

// `word` is the type's name in conversion functions, such as `half` in __float2half.
#define WARPSMITH_NARROW(T, word, mantissa_bits)                                      \
  struct alignas(2) T##_raw {                                                         \
    unsigned short x;                                                                 \
  };                                                                                  \
  struct alignas(4) T##2_raw {                                                        \
    unsigned short x, y;                                                              \
  };                                                                                  \
  struct alignas(2) T {                                                               \
    unsigned short __x;                                                               \
    T() = default;                                                                    \
    template <typename Number>                                                        \
    requires std::is_arithmetic_v<Number> T(Number value)                             \
        : __x(WarpsmithFloat16<mantissa_bits>::Encode(static_cast<double>(value))) {} \
    constexpr T(T##_raw raw) : __x(raw.x) {}                                          \
    operator float() const { return WarpsmithFloat16<mantissa_bits>::Decode(__x); }   \
    constexpr operator T##_raw() const { return {__x}; }                              \
  };                                                                                  \
  struct alignas(4) T##2 {                                                            \
    T x, y;                                                                           \
    T##2() = default;                                                                 \
    constexpr T##2(T low, T high) : x(low), y(high) {}                                \
    constexpr T##2(T##2_raw raw) : x(T##_raw{raw.x}), y(T##_raw{raw.y}) {}            \
    constexpr operator T##2_raw() const { return {x.__x, y.__x}; }                    \
  };                                                                                  \
  WARPSMITH_NARROW_ARITHMETIC(T, +, add)                                              \
  WARPSMITH_NARROW_ARITHMETIC(T, -, sub)                                              \
  WARPSMITH_NARROW_ARITHMETIC(T, *, mul)                                              \
  WARPSMITH_NARROW_ARITHMETIC(T, /, div)                                              \
  WARPSMITH_NARROW_COMPARISON(T, ==, eq)                                              \
  WARPSMITH_NARROW_COMPARISON(T, !=, neu)                                             \
  WARPSMITH_NARROW_COMPARISON(T, <, lt)                                               \
  WARPSMITH_NARROW_COMPARISON(T, >, gt)                                               \
  WARPSMITH_NARROW_COMPARISON(T, <=, le)                                              \
  WARPSMITH_NARROW_COMPARISON(T, >=, ge)                                              \
  inline T operator-(T a) { return -float(a); }                                       \
  inline T __hneg(T a) { return -a; }                                                 \
  inline T __habs(T a) { return __builtin_fabsf(a); }                                 \
  inline T __hmax(T a, T b) { return __builtin_fmaxf(a, b); }                         \
  inline T __hmin(T a, T b) { return __builtin_fminf(a, b); }                         \
  inline T __float2##word(float x) { return x; }                                      \
  inline T __float2##word##_rn(float x) { return x; }                                 \
  inline T __double2##word(double x) { return x; }                                    \
  inline T __int2##word##_rn(int x) { return x; }                                     \
  inline float __##word##2float(T x) { return x; }                                    \
  inline T __ushort_as_##word(unsigned short bits) { return T##_raw{bits}; }          \
  inline unsigned short __##word##_as_ushort(T x) { return x.__x; }                   \
  inline T##2 make_##word##2(T x, T y) { return {x, y}; }                             \
  inline T##2 __halves2##word##2(T x, T y) { return {x, y}; }                         \
  inline T##2 __##word##2##word##2(T x) { return {x, x}; }                            \
  inline T##2 __float2##word##2_rn(float x) { return {x, x}; }                        \
  inline T##2 __floats2##word##2_rn(float x, float y) { return {x, y}; }              \
  inline T##2 __float22##word##2_rn(float2 v) { return {v.x, v.y}; }                  \
  inline float2 __##word##22float2(T##2 v) { return {v.x, v.y}; }                     \
  inline float __low2float(T##2 v) { return v.x; }                                    \
  inline float __high2float(T##2 v) { return v.y; }
