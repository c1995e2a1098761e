// This text replaces prelude.cuh for a candidate that includes CUTLASS or CuTe.
#include <cuda.h>
#include <cuda_bf16.h>
#include <cuda_fp16.h>
#include <cuda_runtime.h>

// CUTLASS defines these names as enumerators under NVRTC.
#undef FP_NAN
#undef FP_INFINITE
#undef FP_ZERO
#undef FP_SUBNORMAL
#undef FP_NORMAL
