// Host device: CUDA's mathematics that kernels use most; the rest is in headers of its own. The
// float functions that no vector_*.h header defines are libm's. The fast-math intrinsics are as
// accurate as the plain functions here.
#pragma once

#include "std.h"
#include "vector_math.h"

// Adds libm's double function, the overloads and the std:: names to a float function.
#define WARPSMITH_OVERLOADS1(name)                                          \
  extern "C" double name(double) noexcept;                                  \
  __forceinline__ float name(float x) { return name##f(x); }                \
  template <typename T, typename = std::enable_if_t<std::is_integral_v<T>>> \
  inline double name(T x) {                                                 \
    return name(static_cast<double>(x));                                    \
  }                                                                         \
  namespace std {                                                           \
  using ::name;                                                             \
  using ::name##f;                                                          \
  }
#define WARPSMITH_MATH1(name)               \
  extern "C" float name##f(float) noexcept; \
  WARPSMITH_OVERLOADS1(name)
#define WARPSMITH_MATH2(name)                                                                 \
  extern "C" float name##f(float, float) noexcept;                                            \
  extern "C" double name(double, double) noexcept;                                            \
  inline float name(float x, float y) { return name##f(x, y); }                               \
  template <typename A, typename B,                                                           \
            typename = std::enable_if_t<std::is_arithmetic_v<A> && std::is_arithmetic_v<B> && \
                                        !std::is_same_v<A, B>>>                               \
  inline double name(A x, B y) {                                                              \
    return name(static_cast<double>(x), static_cast<double>(y));                              \
  }                                                                                           \
  namespace std {                                                                             \
  using ::name;                                                                               \
  using ::name##f;                                                                            \
  }

// The addend is the largest float below 0.5, so that only a half or more carries.
WARPSMITH_INLINE float roundf(float x) {
  return __builtin_truncf(x + __builtin_copysignf(0x1.fffffep-2f, x));
}

WARPSMITH_OVERLOADS1(exp);
WARPSMITH_OVERLOADS1(expm1);
WARPSMITH_OVERLOADS1(log);
WARPSMITH_OVERLOADS1(log1p);
WARPSMITH_MATH1(sqrt);
WARPSMITH_MATH1(asin);
WARPSMITH_MATH1(acos);
WARPSMITH_OVERLOADS1(tanh);
WARPSMITH_OVERLOADS1(erf);
WARPSMITH_MATH1(floor);
WARPSMITH_MATH1(ceil);
WARPSMITH_MATH1(trunc);
WARPSMITH_OVERLOADS1(round);
WARPSMITH_MATH1(rint);
WARPSMITH_MATH1(nearbyint);
WARPSMITH_MATH1(fabs);
WARPSMITH_MATH2(fmod);
WARPSMITH_MATH2(atan2);
WARPSMITH_MATH2(copysign);

// Inline, for libm's are calls: a NaN loses against a number. The first comparison is one
// instruction, without a branch; the second is always false where the operands are numbers.
#define WARPSMITH_GREATER(type, name, compare)                                              \
  extern "C" inline __attribute__((gnu_inline, always_inline)) type name(type a,            \
                                                                         type b) noexcept { \
    const type chosen = a compare b ? a : b;                                                \
    return __builtin_expect(b != b, 0) ? a : chosen;                                        \
  }
WARPSMITH_GREATER(float, fmaxf, >);
WARPSMITH_GREATER(float, fminf, <);
WARPSMITH_GREATER(double, fmax, >);
WARPSMITH_GREATER(double, fmin, <);

extern "C" {
float fmaf(float, float, float) noexcept;
double fma(double, double, double) noexcept;
float ldexpf(float, int) noexcept;
double ldexp(double, int) noexcept;
float frexpf(float, int*) noexcept;
double frexp(double, int*) noexcept;
float modff(float, float*) noexcept;
double modf(double, double*) noexcept;
int abs(int) noexcept;
long labs(long) noexcept;
long long llabs(long long) noexcept;
}

inline float fma(float x, float y, float z) { return fmaf(x, y, z); }
inline float ldexp(float x, int e) { return ldexpf(x, e); }
inline float abs(float x) { return fabsf(x); }
inline double abs(double x) { return fabs(x); }
inline long abs(long x) { return labs(x); }
inline long long abs(long long x) { return llabs(x); }

#undef isnan
#undef isinf
#undef isfinite
inline bool isnan(float x) { return __builtin_isnan(x); }
inline bool isnan(double x) { return __builtin_isnan(x); }
inline bool isinf(float x) { return __builtin_isinf(x); }
inline bool isinf(double x) { return __builtin_isinf(x); }
inline bool isfinite(float x) { return __builtin_isfinite(x); }
inline bool isfinite(double x) { return __builtin_isfinite(x); }
inline bool signbit(float x) { return __builtin_signbit(x); }
inline bool signbit(double x) { return __builtin_signbit(x); }

namespace std {
using ::abs;
using ::fma;
using ::fmaf;
using ::isfinite;
using ::isinf;
using ::isnan;
using ::ldexp;
using ::signbit;
}  // namespace std

// CUDA's min and max take any two arithmetic types; for two floats a NaN loses.
template <typename A, typename B,
          typename = std::enable_if_t<std::is_arithmetic_v<A> && std::is_arithmetic_v<B>>>
constexpr std::common_type_t<A, B> max(A a, B b) {
  using T = std::common_type_t<A, B>;
  const T x = static_cast<T>(a), y = static_cast<T>(b);
  const T chosen = x > y ? x : y;
  return y != y ? x : chosen;
}
template <typename A, typename B,
          typename = std::enable_if_t<std::is_arithmetic_v<A> && std::is_arithmetic_v<B>>>
constexpr std::common_type_t<A, B> min(A a, B b) {
  using T = std::common_type_t<A, B>;
  const T x = static_cast<T>(a), y = static_cast<T>(b);
  const T chosen = x < y ? x : y;
  return y != y ? x : chosen;
}
inline unsigned int umin(unsigned int a, unsigned int b) { return a < b ? a : b; }
inline unsigned int umax(unsigned int a, unsigned int b) { return a > b ? a : b; }

inline float rsqrtf(float x) { return 1.0f / sqrtf(x); }
inline double rsqrt(double x) { return 1.0 / sqrt(x); }
inline float rsqrt(float x) { return rsqrtf(x); }

__forceinline__ float __expf(float x) { return expf(x); }
__forceinline__ float __logf(float x) { return logf(x); }
__forceinline__ float __tanhf(float x) { return tanhf(x); }
// A huge divisor makes 0, as on a GPU.
inline float __fdividef(float a, float b) { return fabsf(b) > 0x1p126f ? a * 0.0f : a / b; }
inline float __saturatef(float x) { return x > 0 ? (x < 1 ? x : 1.0f) : 0.0f; }

template <typename To, typename From>
inline To warpsmith_bits(From from) {
  static_assert(sizeof(To) == sizeof(From), "bits keep their number");
  To to;
  __builtin_memcpy(&to, &from, sizeof(to));
  return to;
}
inline int __float_as_int(float x) { return warpsmith_bits<int>(x); }
inline unsigned int __float_as_uint(float x) { return warpsmith_bits<unsigned int>(x); }
inline float __int_as_float(int x) { return warpsmith_bits<float>(x); }
inline float __uint_as_float(unsigned int x) { return warpsmith_bits<float>(x); }
inline long long __double_as_longlong(double x) { return warpsmith_bits<long long>(x); }
inline double __longlong_as_double(long long x) { return warpsmith_bits<double>(x); }

inline int __popc(unsigned int x) { return __builtin_popcount(x); }
inline int __popcll(unsigned long long x) { return __builtin_popcountll(x); }
inline int __clz(int x) { return x == 0 ? 32 : __builtin_clz(static_cast<unsigned int>(x)); }
inline int __clzll(long long x) {
  return x == 0 ? 64 : __builtin_clzll(static_cast<unsigned long long>(x));
}
inline int __ffs(int x) { return __builtin_ffs(x); }
inline int __ffsll(long long x) { return __builtin_ffsll(x); }
inline unsigned int __brev(unsigned int x) {
  unsigned int r = 0;
  for (int i = 0; i < 32; ++i) r |= (x >> i & 1u) << (31 - i);
  return r;
}
inline int __mul24(int a, int b) { return (a << 8 >> 8) * (b << 8 >> 8); }
inline unsigned int __umul24(unsigned int a, unsigned int b) {
  return (a & 0xffffffu) * (b & 0xffffffu);
}
inline int __mulhi(int a, int b) { return static_cast<int>(static_cast<long>(a) * b >> 32); }
inline unsigned int __umulhi(unsigned int a, unsigned int b) {
  return static_cast<unsigned int>(static_cast<unsigned long>(a) * b >> 32);
}
inline unsigned long long __umul64hi(unsigned long long a, unsigned long long b) {
  return static_cast<unsigned long long>(static_cast<unsigned __int128>(a) * b >> 64);
}
inline unsigned int __byte_perm(unsigned int a, unsigned int b, unsigned int select) {
  const unsigned long both = static_cast<unsigned long>(b) << 32 | a;
  unsigned int r = 0;
  for (int i = 0; i < 4; ++i) {
    const unsigned int pick = select >> 4 * i & 0xf;
    unsigned int byte = static_cast<unsigned int>(both >> 8 * (pick & 7)) & 0xff;
    if (pick & 8) byte = byte & 0x80 ? 0xff : 0;
    r |= byte << 8 * i;
  }
  return r;
}
inline unsigned int __funnelshift_l(unsigned int low, unsigned int high, unsigned int shift) {
  return static_cast<unsigned int>((static_cast<unsigned long>(high) << 32 | low) << (shift & 31) >>
                                   32);
}
inline unsigned int __funnelshift_r(unsigned int low, unsigned int high, unsigned int shift) {
  return static_cast<unsigned int>((static_cast<unsigned long>(high) << 32 | low) >> (shift & 31));
}
inline int __dp4a(int a, int b, int c) {
  for (int i = 0; i < 4; ++i)
    c += static_cast<signed char>(a >> 8 * i) * static_cast<signed char>(b >> 8 * i);
  return c;
}
inline unsigned int __dp4a(unsigned int a, unsigned int b, unsigned int c) {
  for (int i = 0; i < 4; ++i) c += (a >> 8 * i & 0xff) * (b >> 8 * i & 0xff);
  return c;
}
