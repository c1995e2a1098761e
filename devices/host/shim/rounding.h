// Host device: arithmetic and conversions that round in a direction of their own. The CPU's control
// register says which; the volatile copies keep an operation between the two settings of it.
#pragma once

#include "math.h"

enum warpsmith_rounding : unsigned int {
  warpsmith_nearest = 0,
  warpsmith_down = 0x2000,
  warpsmith_up = 0x4000,
  warpsmith_zero = 0x6000
};

template <typename T>
inline T warpsmith_kept(T x) {
  const volatile T kept = x;
  return kept;
}
template <warpsmith_rounding Rounding, typename F, typename... T>
inline auto warpsmith_rounded(F f, T... values) {
  const unsigned int before = __builtin_ia32_stmxcsr();
  __builtin_ia32_ldmxcsr((before & ~0x6000u) | Rounding);
  const auto result = warpsmith_kept(f(warpsmith_kept(values)...));
  __builtin_ia32_ldmxcsr(before);
  return result;
}

// name_rn, name_rz, name_ru and name_rd of one to three numbers x, y and z.
#define WARPSMITH_PLAIN(...) __VA_ARGS__
#define WARPSMITH_DIRECTED(name, direction, type, parameters, values, ...)             \
  inline type name parameters {                                                        \
    return warpsmith_rounded<direction>([] parameters -> type { return __VA_ARGS__; }, \
                                        WARPSMITH_PLAIN values);                       \
  }
#define WARPSMITH_FOUR_WAYS(name, type, parameters, values, ...)                       \
  inline type name##_rn parameters { return __VA_ARGS__; }                             \
  WARPSMITH_DIRECTED(name##_rz, warpsmith_zero, type, parameters, values, __VA_ARGS__) \
  WARPSMITH_DIRECTED(name##_ru, warpsmith_up, type, parameters, values, __VA_ARGS__)   \
  WARPSMITH_DIRECTED(name##_rd, warpsmith_down, type, parameters, values, __VA_ARGS__)
#define WARPSMITH_ARITHMETIC(letter, type, root, multiply_add)                \
  WARPSMITH_FOUR_WAYS(__##letter##add, type, (type x, type y), (x, y), x + y) \
  WARPSMITH_FOUR_WAYS(__##letter##sub, type, (type x, type y), (x, y), x - y) \
  WARPSMITH_FOUR_WAYS(__##letter##mul, type, (type x, type y), (x, y), x* y)  \
  WARPSMITH_FOUR_WAYS(__##letter##div, type, (type x, type y), (x, y), x / y) \
  WARPSMITH_FOUR_WAYS(__##letter##rcp, type, (type x), (x), 1 / x)            \
  WARPSMITH_FOUR_WAYS(__##letter##sqrt, type, (type x), (x), root(x))         \
  WARPSMITH_FOUR_WAYS(multiply_add, type, (type x, type y, type z), (x, y, z), fma(x, y, z))
WARPSMITH_ARITHMETIC(f, float, sqrtf, __fmaf);
WARPSMITH_ARITHMETIC(d, double, sqrt, __fma);
WARPSMITH_FOUR_WAYS(__fmaf_ieee, float, (float x, float y, float z), (x, y, z), fmaf(x, y, z));
inline float __frsqrt_rn(float x) { return static_cast<float>(1 / sqrt(static_cast<double>(x))); }

// Whole numbers and doubles into narrower numbers.
WARPSMITH_FOUR_WAYS(__int2float, float, (int x), (x), static_cast<float>(x));
WARPSMITH_FOUR_WAYS(__uint2float, float, (unsigned int x), (x), static_cast<float>(x));
WARPSMITH_FOUR_WAYS(__ll2float, float, (long long x), (x), static_cast<float>(x));
WARPSMITH_FOUR_WAYS(__ull2float, float, (unsigned long long x), (x), static_cast<float>(x));
WARPSMITH_FOUR_WAYS(__ll2double, double, (long long x), (x), static_cast<double>(x));
WARPSMITH_FOUR_WAYS(__ull2double, double, (unsigned long long x), (x), static_cast<double>(x));
WARPSMITH_FOUR_WAYS(__double2float, float, (double x), (x), static_cast<float>(x));
inline double __int2double_rn(int x) { return x; }
inline double __uint2double_rn(unsigned int x) { return x; }

// Numbers into whole ones. What does not fit becomes the nearest that does. A NaN becomes 0, or
// where 64 bits are read or written, the highest bit alone.
template <typename To>
inline To warpsmith_to_whole(double x, bool wide) {
  using Limits = std::numeric_limits<To>;
  if (x != x)
    return wide || sizeof(To) == 8 ? static_cast<To>(1ull << (8 * sizeof(To) - 1))
                                   : static_cast<To>(0);
  if (x <= static_cast<double>(Limits::min())) return Limits::min();
  if (x >= static_cast<double>(Limits::max())) return Limits::max();
  return static_cast<To>(x);
}
#define WARPSMITH_TO_WHOLE(name, from, to, wide)                                               \
  inline to name##_rn(from x) {                                                                \
    return warpsmith_to_whole<to>(rint(static_cast<double>(x)), wide);                         \
  }                                                                                            \
  inline to name##_rz(from x) { return warpsmith_to_whole<to>(static_cast<double>(x), wide); } \
  inline to name##_ru(from x) {                                                                \
    return warpsmith_to_whole<to>(ceil(static_cast<double>(x)), wide);                         \
  }                                                                                            \
  inline to name##_rd(from x) {                                                                \
    return warpsmith_to_whole<to>(floor(static_cast<double>(x)), wide);                        \
  }
WARPSMITH_TO_WHOLE(__float2int, float, int, false);
WARPSMITH_TO_WHOLE(__float2uint, float, unsigned int, false);
WARPSMITH_TO_WHOLE(__float2ll, float, long long, false);
WARPSMITH_TO_WHOLE(__float2ull, float, unsigned long long, false);
WARPSMITH_TO_WHOLE(__double2int, double, int, true);
WARPSMITH_TO_WHOLE(__double2uint, double, unsigned int, true);
WARPSMITH_TO_WHOLE(__double2ll, double, long long, true);
WARPSMITH_TO_WHOLE(__double2ull, double, unsigned long long, true);

inline int __double2hiint(double x) { return static_cast<int>(__double_as_longlong(x) >> 32); }
inline int __double2loint(double x) { return static_cast<int>(__double_as_longlong(x)); }
inline double __hiloint2double(int high, int low) {
  return __longlong_as_double(static_cast<long long>(
      static_cast<unsigned long long>(static_cast<unsigned int>(high)) << 32 |
      static_cast<unsigned int>(low)));
}

// The same by a mode of rounding, as older kernels write it.
enum cudaRoundMode { cudaRoundNearest, cudaRoundZero, cudaRoundPosInf, cudaRoundMinInf };
#define WARPSMITH_BY_MODE(name, type, parameters, values, function)                     \
  inline type name(WARPSMITH_PLAIN parameters, cudaRoundMode mode = cudaRoundNearest) { \
    return mode == cudaRoundZero     ? function##_rz values                             \
           : mode == cudaRoundPosInf ? function##_ru values                             \
           : mode == cudaRoundMinInf ? function##_rd values                             \
                                     : function##_rn values;                            \
  }
WARPSMITH_BY_MODE(dadd, double, (double x, double y), (x, y), __dadd);
WARPSMITH_BY_MODE(dsub, double, (double x, double y), (x, y), __dsub);
WARPSMITH_BY_MODE(dmul, double, (double x, double y), (x, y), __dmul);
WARPSMITH_BY_MODE(double2int, int, (double x), (x), __double2int);
WARPSMITH_BY_MODE(double2uint, unsigned int, (double x), (x), __double2uint);
WARPSMITH_BY_MODE(double2ll, long long, (double x), (x), __double2ll);
WARPSMITH_BY_MODE(double2ull, unsigned long long, (double x), (x), __double2ull);
WARPSMITH_BY_MODE(ll2double, double, (long long x), (x), __ll2double);
WARPSMITH_BY_MODE(ull2double, double, (unsigned long long x), (x), __ull2double);
inline double int2double(int x, cudaRoundMode = cudaRoundNearest) { return x; }
inline double uint2double(unsigned int x, cudaRoundMode = cudaRoundNearest) { return x; }
inline double float2double(float x, cudaRoundMode = cudaRoundNearest) { return x; }
