// The stand-in for CUDA's cuComplex.h.
#pragma once

#include "vector_types.h"

// `suffix` is "f" for single precision and empty for double precision.
#define WARPSMITH_COMPLEX(T, Real, suffix)                                                        \
  constexpr T make_##T(Real re, Real im) { return {re, im}; }                                     \
  constexpr Real cuCreal##suffix(T a) { return a.x; }                                             \
  constexpr Real cuCimag##suffix(T a) { return a.y; }                                             \
  constexpr T cuConj##suffix(T a) { return {a.x, -a.y}; }                                         \
  constexpr T cuCadd##suffix(T a, T b) { return {a.x + b.x, a.y + b.y}; }                         \
  constexpr T cuCsub##suffix(T a, T b) { return {a.x - b.x, a.y - b.y}; }                         \
  constexpr T cuCmul##suffix(T a, T b) { return {a.x * b.x - a.y * b.y, a.x * b.y + a.y * b.x}; } \
  inline Real cuCabs##suffix(T a) { return __builtin_hypot##suffix(a.x, a.y); }

using cuFloatComplex = float2;
using cuDoubleComplex = double2;
using cuComplex = cuFloatComplex;
WARPSMITH_COMPLEX(cuFloatComplex, float, f)
WARPSMITH_COMPLEX(cuDoubleComplex, double, )
constexpr cuComplex make_cuComplex(float re, float im) { return {re, im}; }
