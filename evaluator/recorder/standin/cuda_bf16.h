// The stand-in for CUDA's cuda_bf16.h.
#pragma once

#include "warpsmith_narrow.h"

WARPSMITH_NARROW(__nv_bfloat16, bfloat16, 7)
using nv_bfloat16 = __nv_bfloat16;
using nv_bfloat162 = __nv_bfloat162;
