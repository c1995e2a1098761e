// The stand-in for CUDA's cuda_fp16.h.
#pragma once

#include "warpsmith_narrow.h"

WARPSMITH_NARROW(__half, half, 10)
using half = __half;
using half2 = __half2;
using __nv_half = __half;
using __nv_half2 = __half2;
using nv_half = __half;
using nv_half2 = __half2;
