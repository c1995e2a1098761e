// The functions that nvcc adds to the C library in host code.
#pragma once

#include <math.h>

#include <type_traits>

#define WARPSMITH_MIN_MAX(Common, A, B)                                              \
  constexpr Common min(A a, B b) { return (Common)b < (Common)a || a != a ? b : a; } \
  constexpr Common max(A a, B b) { return (Common)a < (Common)b || a != a ? b : a; }
#define WARPSMITH_MIN_MAX_PAIR(Narrow, Common) \
  WARPSMITH_MIN_MAX(Narrow, Narrow, Narrow)    \
  WARPSMITH_MIN_MAX(Common, Common, Common)    \
  WARPSMITH_MIN_MAX(Common, Narrow, Common)    \
  WARPSMITH_MIN_MAX(Common, Common, Narrow)
WARPSMITH_MIN_MAX_PAIR(int, unsigned int)
WARPSMITH_MIN_MAX_PAIR(long, unsigned long)
WARPSMITH_MIN_MAX_PAIR(long long, unsigned long long)
WARPSMITH_MIN_MAX_PAIR(float, double)

// The devices accept any pair of arithmetic types, so the host part does too.
template <typename A, typename B>
using WarpsmithMixedPair =
    std::enable_if_t<!std::is_same_v<A, B> && std::is_arithmetic_v<A> && std::is_arithmetic_v<B>>;
template <typename A, typename B, typename = WarpsmithMixedPair<A, B>>
constexpr auto min(A a, B b) {
  return b < a ? b : a;
}
template <typename A, typename B, typename = WarpsmithMixedPair<A, B>>
constexpr auto max(A a, B b) {
  return a < b ? b : a;
}

constexpr unsigned int umin(unsigned int a, unsigned int b) { return min(a, b); }
constexpr unsigned int umax(unsigned int a, unsigned int b) { return max(a, b); }
constexpr long long llmin(long long a, long long b) { return min(a, b); }
constexpr long long llmax(long long a, long long b) { return max(a, b); }
constexpr unsigned long long ullmin(unsigned long long a, unsigned long long b) {
  return min(a, b);
}
constexpr unsigned long long ullmax(unsigned long long a, unsigned long long b) {
  return max(a, b);
}

// The C library declares some of these from version 2.41 on.
#if !__GLIBC_PREREQ(2, 41)
inline double sinpi(double x) { return sin(M_PI * x); }
inline double cospi(double x) { return cos(M_PI * x); }
inline float sinpif(float x) { return static_cast<float>(sinpi(x)); }
inline float cospif(float x) { return static_cast<float>(cospi(x)); }
#endif
#if !__GLIBC_PREREQ(2, 42)
inline double rsqrt(double x) { return 1 / sqrt(x); }
inline float rsqrtf(float x) { return 1 / sqrtf(x); }
#endif
inline float rsqrt(float x) { return rsqrtf(x); }
inline double rcbrt(double x) { return 1 / cbrt(x); }
inline float rcbrtf(float x) { return 1 / cbrtf(x); }
inline double normcdf(double x) { return erfc(-x * M_SQRT1_2) / 2; }
inline float normcdff(float x) { return static_cast<float>(normcdf(x)); }

// Constants and __host__ __device__ functions use these.
constexpr float __int_as_float(int bits) { return __builtin_bit_cast(float, bits); }
constexpr float __uint_as_float(unsigned int bits) { return __builtin_bit_cast(float, bits); }
constexpr int __float_as_int(float x) { return __builtin_bit_cast(int, x); }
constexpr unsigned int __float_as_uint(float x) { return __builtin_bit_cast(unsigned int, x); }
constexpr double __longlong_as_double(long long bits) { return __builtin_bit_cast(double, bits); }
constexpr long long __double_as_longlong(double x) { return __builtin_bit_cast(long long, x); }
