// Host device: the complex numbers of <cuComplex.h>.
#pragma once

#include "math.h"

// `real` is float with the suffix f, or double without.
#define WARPSMITH_COMPLEX(name, pair, real, f, absolute)                             \
  using name = pair;                                                                 \
  inline name make_##name(real x, real y) { return name{x, y}; }                     \
  inline real cuCreal##f(name a) { return a.x; }                                     \
  inline real cuCimag##f(name a) { return a.y; }                                     \
  inline name cuConj##f(name a) { return name{a.x, -a.y}; }                          \
  inline name cuCadd##f(name a, name b) { return name{a.x + b.x, a.y + b.y}; }       \
  inline name cuCsub##f(name a, name b) { return name{a.x - b.x, a.y - b.y}; }       \
  inline name cuCmul##f(name a, name b) {                                            \
    return name{a.x * b.x - a.y * b.y, a.x * b.y + a.y * b.x};                       \
  }                                                                                  \
  /* By the size of b, so that its square neither overflows nor vanishes. */         \
  inline name cuCdiv##f(name a, name b) {                                            \
    const real size = absolute(b.x) + absolute(b.y);                                 \
    a = name{a.x / size, a.y / size}, b = name{b.x / size, b.y / size};              \
    const real square = b.x * b.x + b.y * b.y;                                       \
    return name{(a.x * b.x + a.y * b.y) / square, (a.y * b.x - a.x * b.y) / square}; \
  }                                                                                  \
  inline real cuCabs##f(name a) { return hypot##f(a.x, a.y); }                       \
  inline name cuCfma##f(name a, name b, name c) { return cuCadd##f(cuCmul##f(a, b), c); }
extern "C" float hypotf(float, float) noexcept;
extern "C" double hypot(double, double) noexcept;
WARPSMITH_COMPLEX(cuFloatComplex, float2, float, f, fabsf);
WARPSMITH_COMPLEX(cuDoubleComplex, double2, double, , fabs);

using cuComplex = cuFloatComplex;
inline cuComplex make_cuComplex(float x, float y) { return cuComplex{x, y}; }
inline cuDoubleComplex cuComplexFloatToDouble(cuFloatComplex a) {
  return cuDoubleComplex{a.x, a.y};
}
inline cuFloatComplex cuComplexDoubleToFloat(cuDoubleComplex a) {
  return cuFloatComplex{static_cast<float>(a.x), static_cast<float>(a.y)};
}
