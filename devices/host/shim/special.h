// Host device: the mathematics of CUDA that few kernels use. What libm lacks is computed in double,
// and by double for float.
#pragma once

#include "math.h"
#include "rounding.h"
#include "vector_powers.h"
#include "vector_trigonometry.h"

WARPSMITH_MATH1(asinh);
WARPSMITH_MATH1(acosh);
WARPSMITH_MATH1(atanh);
WARPSMITH_MATH1(tgamma);
WARPSMITH_MATH1(lgamma);
WARPSMITH_MATH1(logb);
WARPSMITH_MATH1(j0);
WARPSMITH_MATH1(j1);
WARPSMITH_MATH1(y0);
WARPSMITH_MATH1(y1);
WARPSMITH_MATH2(hypot);
WARPSMITH_MATH2(fdim);
WARPSMITH_MATH2(remainder);
WARPSMITH_MATH2(nextafter);

extern "C" float jnf(int, float) noexcept;
extern "C" double jn(int, double) noexcept;
extern "C" float ynf(int, float) noexcept;
extern "C" double yn(int, double) noexcept;
extern "C" float remquof(float, float, int*) noexcept;
extern "C" double remquo(double, double, int*) noexcept;
extern "C" int ilogbf(float) noexcept;
extern "C" int ilogb(double) noexcept;
inline float jn(int n, float x) { return jnf(n, x); }
inline float yn(int n, float x) { return ynf(n, x); }
inline float remquo(float x, float y, int* quotient) { return remquof(x, y, quotient); }
inline int ilogb(float x) { return ilogbf(x); }

inline float scalbnf(float x, int n) { return ldexpf(x, n); }
inline float scalbn(float x, int n) { return ldexpf(x, n); }
inline double scalbn(double x, int n) { return ldexp(x, n); }
// Beyond this power nothing of any number is left.
inline int warpsmith_power(long n) {
  return static_cast<int>(n < -9999 ? -9999 : n > 9999 ? 9999 : n);
}
inline float scalblnf(float x, long n) { return ldexpf(x, warpsmith_power(n)); }
inline float scalbln(float x, long n) { return ldexpf(x, warpsmith_power(n)); }
inline double scalbln(double x, long n) { return ldexp(x, warpsmith_power(n)); }

// Halves away from zero; what does not fit becomes the nearest that does.
#define WARPSMITH_ROUNDED_WHOLE(name, type, round)                                \
  inline type name(double x) { return warpsmith_to_whole<type>(round(x), true); } \
  inline type name(float x) { return name(static_cast<double>(x)); }              \
  inline type name##f(float x) { return name(x); }                                \
  namespace std {                                                                 \
  using ::name;                                                                   \
  using ::name##f;                                                                \
  }
WARPSMITH_ROUNDED_WHOLE(lround, long, round);
WARPSMITH_ROUNDED_WHOLE(llround, long long, round);
WARPSMITH_ROUNDED_WHOLE(lrint, long, rint);
WARPSMITH_ROUNDED_WHOLE(llrint, long long, rint);

inline long long llmin(long long a, long long b) { return a < b ? a : b; }
inline long long llmax(long long a, long long b) { return a > b ? a : b; }
inline unsigned long long ullmin(unsigned long long a, unsigned long long b) {
  return a < b ? a : b;
}
inline unsigned long long ullmax(unsigned long long a, unsigned long long b) {
  return a > b ? a : b;
}
inline float fdividef(float a, float b) { return a / b; }
inline double fdivide(double a, double b) { return a / b; }

inline float nanf(const char*) { return NAN; }
inline double nan(const char*) { return static_cast<double>(NAN); }
inline int __isnan(double x) { return isnan(x); }
inline int __isnanf(float x) { return isnan(x); }
inline int __isinf(double x) { return isinf(x); }
inline int __isinff(float x) { return isinf(x); }
inline int __finite(double x) { return isfinite(x); }
inline int __finitef(float x) { return isfinite(x); }
inline int __signbit(double x) { return signbit(x); }
inline int __signbitf(float x) { return signbit(x); }

// name of a double also for float, as namef and as an overload.
#define WARPSMITH_BY_DOUBLE1(name)                                                           \
  inline float name##f(float x) { return static_cast<float>(name(static_cast<double>(x))); } \
  inline float name(float x) { return name##f(x); }
#define WARPSMITH_BY_DOUBLE2(name)                                                   \
  inline float name##f(float x, float y) {                                           \
    return static_cast<float>(name(static_cast<double>(x), static_cast<double>(y))); \
  }                                                                                  \
  inline float name(float x, float y) { return name##f(x, y); }

// ---- lengths

inline double rhypot(double x, double y) { return 1 / hypot(x, y); }
WARPSMITH_BY_DOUBLE2(rhypot);
inline double norm3d(double a, double b, double c) { return hypot(hypot(a, b), c); }
inline double norm4d(double a, double b, double c, double d) {
  return hypot(hypot(a, b), hypot(c, d));
}
inline double rnorm3d(double a, double b, double c) { return 1 / norm3d(a, b, c); }
inline double rnorm4d(double a, double b, double c, double d) { return 1 / norm4d(a, b, c, d); }
inline float norm3df(float a, float b, float c) { return static_cast<float>(norm3d(a, b, c)); }
inline float norm4df(float a, float b, float c, float d) {
  return static_cast<float>(norm4d(a, b, c, d));
}
inline float rnorm3df(float a, float b, float c) { return static_cast<float>(rnorm3d(a, b, c)); }
inline float rnorm4df(float a, float b, float c, float d) {
  return static_cast<float>(rnorm4d(a, b, c, d));
}
template <typename T>
inline double warpsmith_norm(int dim, const T* p) {
  double length = 0;
  for (int i = 0; i < dim; ++i) length = hypot(length, static_cast<double>(p[i]));
  return length;
}
inline double norm(int dim, const double* p) { return warpsmith_norm(dim, p); }
inline double rnorm(int dim, const double* p) { return 1 / warpsmith_norm(dim, p); }
inline float normf(int dim, const float* p) { return static_cast<float>(warpsmith_norm(dim, p)); }
inline float rnormf(int dim, const float* p) {
  return static_cast<float>(1 / warpsmith_norm(dim, p));
}

// ---- angles in half turns: the reduction is exact, and so are the zeros

inline double sinpi(double x) {
  const double turn = remainder(x, 2.0), size = fabs(turn);
  if (size == 1) return copysign(0.0, x);
  return copysign(sin(M_PI * (size > 0.5 ? 1 - size : size)), turn);
}
inline double cospi(double x) {
  const double size = fabs(remainder(x, 2.0));
  return size < 0.25 ? cos(M_PI * size) : sin(M_PI * (0.5 - size));
}
WARPSMITH_BY_DOUBLE1(sinpi);
WARPSMITH_BY_DOUBLE1(cospi);
inline void sincospi(double x, double* s, double* c) { *s = sinpi(x), *c = cospi(x); }
inline void sincospif(float x, float* s, float* c) { *s = sinpif(x), *c = cospif(x); }
inline void sincospi(float x, float* s, float* c) { sincospif(x, s, c); }

// ---- the error function's kin

inline double rcbrt(double x) { return 1 / cbrt(x); }
WARPSMITH_BY_DOUBLE1(rcbrt);

// exp(x * x) * erfc(x): as it is written where both factors are numbers, then by its expansion at
// infinity, which has converged after a few terms.
inline double erfcx(double x) {
  const double square = x * x;
  if (x < 25) {
    const double rest = fma(x, x, -square);  // what the rounded square lacks
    return square > 800 ? (x < 0 ? HUGE_VAL : 0) : exp(square) * (1 + rest) * erfc(x);
  }
  double sum = 1, term = 1;
  for (int k = 1; k < 12; ++k) sum += term *= -(2 * k - 1) / (2 * square);
  return sum / x / 1.7724538509055160273;
}
WARPSMITH_BY_DOUBLE1(erfcx);

// By Halley's method from an approximation of Winitzki's that is right to a few thousandths.
inline double erfinv(double y);
inline double erfcinv(double y) {
  if (!(y > 0 && y < 2)) return y == 0 ? HUGE_VAL : y == 2 ? -HUGE_VAL : static_cast<double>(NAN);
  if (y > 0.5 && y < 1.5) return erfinv(1 - y);  // exact, and right also where the result is small
  if (y > 1) return -erfcinv(2 - y);
  const double a = log(y * (2 - y)), b = 4.3307467508 + a / 2;
  double x = sqrt(fabs(sqrt(b * b - a * 6.8027210884) - b));
  for (int step = 0; step < 4; ++step) {
    const double error = (erfc(x) - y) / (-1.1283791670955125739 * exp(-x * x));
    x -= error / (1 + x * error);
  }
  return x;
}
inline double erfinv(double y) {
  if (fabs(y) > 0.5) return copysign(erfcinv(1 - fabs(y)), y);
  double x = 0.88622692545275801365 * y;  // right to a tenth
  for (int step = 0; step < 4 && x != 0; ++step) {
    const double error = (erf(x) - y) / (1.1283791670955125739 * exp(-x * x));
    x -= error / (1 + x * error);
  }
  return x;
}
inline double normcdfinv(double y) { return -M_SQRT2 * erfcinv(2 * y); }
inline double normcdf(double x) {
  const double z = -x * M_SQRT1_2;
  // What z lacks matters where erfc falls steeply: its slope there is -2 z erfc(z).
  const double rest = fma(-x, M_SQRT1_2, -z) + x * 4.8336466567264567e-17;
  return 0.5 * erfc(z) * (z > 1 && z < 40 ? 1 - 2 * z * rest : 1);
}
WARPSMITH_BY_DOUBLE1(erfcinv);
WARPSMITH_BY_DOUBLE1(erfinv);
WARPSMITH_BY_DOUBLE1(normcdfinv);
WARPSMITH_BY_DOUBLE1(normcdf);

// ---- modified Bessel functions: the series, whose terms have one sign, or the expansion at
// infinity

inline double warpsmith_bessel_i(int order, double x) {
  const double size = fabs(x);
  double sum = 1, term = 1;
  if (size < 40) {
    for (int k = 1; term > sum * 1e-17; ++k) sum += term *= size * size / 4 / (k * (k + order));
    return order == 0 ? sum : x / 2 * sum;
  }
  for (int k = 1; k < 25; ++k) {
    const int odd = 2 * k - 1;
    sum += term *= (odd * odd - 4 * order) / (8 * k * size);
  }
  if (size > 720) return order == 1 ? copysign(HUGE_VAL, x) : HUGE_VAL;
  const double root = exp(size / 2);  // twice, for it overflows after the result does
  const double result = root / sqrt(2 * M_PI * size) * sum * root;
  return order == 1 ? copysign(result, x) : result;
}
inline double cyl_bessel_i0(double x) { return warpsmith_bessel_i(0, x); }
inline double cyl_bessel_i1(double x) { return warpsmith_bessel_i(1, x); }
WARPSMITH_BY_DOUBLE1(cyl_bessel_i0);
WARPSMITH_BY_DOUBLE1(cyl_bessel_i1);
