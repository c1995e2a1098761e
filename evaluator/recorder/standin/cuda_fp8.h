// The stand-in for CUDA's cuda_fp8.h.
#pragma once

#include "common/model/tensors/float8.h"
#include "cuda_bf16.h"
#include "cuda_fp16.h"

using __nv_fp8_storage_t = unsigned char;
using __nv_fp8x2_storage_t = unsigned short;
using __nv_fp8x4_storage_t = unsigned int;
enum __nv_saturation_t { __NV_NOSAT, __NV_SATFINITE };
enum __nv_fp8_interpretation_t { __NV_E4M3, __NV_E5M2 };

inline __nv_fp8_storage_t __nv_cvt_float_to_fp8(float x, __nv_saturation_t saturation,
                                                __nv_fp8_interpretation_t format) {
  const bool saturate = saturation == __NV_SATFINITE;
  return format == __NV_E4M3 ? warpsmith::ToFloat8<warpsmith::E4m3>(x, saturate)
                             : warpsmith::ToFloat8<warpsmith::E5m2>(x, saturate);
}

#define WARPSMITH_FLOAT8_TYPES(word, Format)                                        \
  struct __nv_fp8_##word {                                                          \
    __nv_fp8_storage_t __x;                                                         \
    __nv_fp8_##word() = default;                                                    \
    explicit __nv_fp8_##word(double x) : __x(warpsmith::ToFloat8<Format>(x)) {}     \
    explicit operator float() const { return warpsmith::FromFloat8<Format>(__x); }  \
    explicit operator double() const { return warpsmith::FromFloat8<Format>(__x); } \
  };                                                                                \
  struct __nv_fp8x2_##word {                                                        \
    __nv_fp8x2_storage_t __x;                                                       \
  };                                                                                \
  struct __nv_fp8x4_##word {                                                        \
    __nv_fp8x4_storage_t __x;                                                       \
  };

WARPSMITH_FLOAT8_TYPES(e4m3, warpsmith::E4m3)
WARPSMITH_FLOAT8_TYPES(e5m2, warpsmith::E5m2)
