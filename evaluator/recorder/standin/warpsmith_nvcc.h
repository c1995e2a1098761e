// Gives a host compiler what nvcc adds to a .cu file, on top of CUDA's real headers. Only the check
// against PyTorch's headers includes this file, and nothing that it declares is ever called.
#pragma once

#include <channel_descriptor.h>
#include <crt/host_config.h>
#include <cuda_runtime_api.h>
#include <driver_functions.h>
#include <vector_functions.h>

// cuda_runtime.h declares its overloads for kernels only under __CUDACC__. The two guards keep out
// the device library, which a host compiler cannot parse.
// NOLINTBEGIN(bugprone-reserved-identifier)
#define __COMMON_FUNCTIONS_H__
#define __DEVICE_FUNCTIONS_H__
#define __CUDACC__
#include <cuda_runtime.h>
#undef __CUDACC__
// NOLINTEND(bugprone-reserved-identifier)

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <new>

#include "math_functions.h"

// CUDA defines these only for nvcc. libstdc++ uses the last as an attribute, where an empty macro
// is harmless.
#define __cluster_dims__(...)
#define __grid_constant__
#define __inline_hint__
#define __launch_bounds__(...)
#define __maxnreg__(...)
#define __noinline__

// NVIDIA's wheels have no cuda_profiler_api.h.
extern "C" cudaError_t cudaProfilerStart();
extern "C" cudaError_t cudaProfilerStop();

bool WarpsmithCheckedLaunch(dim3 grid, dim3 block, size_t shared_bytes = 0,
                            cudaStream_t stream = nullptr);
#define WARPSMITH_LAUNCH(...) ::WarpsmithCheckedLaunch(__VA_ARGS__) ? (void)0:
#define WARPSMITH_KERNEL_BODY(...)
