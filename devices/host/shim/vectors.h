// Host device: the vector types that say their alignment.
#pragma once

#include "types.h"

#define WARPSMITH_ALIGNED4(name, type, bytes)   \
  struct __attribute__((aligned(bytes))) name { \
    type x, y, z, w;                            \
  };                                            \
  inline name make_##name(type x, type y, type z, type w) { return name{x, y, z, w}; }
WARPSMITH_ALIGNED4(long4_16a, long, 16);
WARPSMITH_ALIGNED4(long4_32a, long, 32);
WARPSMITH_ALIGNED4(ulong4_16a, unsigned long, 16);
WARPSMITH_ALIGNED4(ulong4_32a, unsigned long, 32);
WARPSMITH_ALIGNED4(longlong4_16a, long long, 16);
WARPSMITH_ALIGNED4(longlong4_32a, long long, 32);
WARPSMITH_ALIGNED4(ulonglong4_16a, unsigned long long, 16);
WARPSMITH_ALIGNED4(ulonglong4_32a, unsigned long long, 32);
WARPSMITH_ALIGNED4(double4_16a, double, 16);
WARPSMITH_ALIGNED4(double4_32a, double, 32);
