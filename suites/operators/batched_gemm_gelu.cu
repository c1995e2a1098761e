/* warpsmith
launches:
  - kernel: batched_gemm_gelu
    grid:   batch
    block:  256
    args:   a, b, bias, y
*/
constexpr int kSide = 64;

// One block computes each matrix, and one thread computes each of its elements at a time.
__global__ void batched_gemm_gelu(const __nv_bfloat16* a, const __nv_bfloat16* b,
                                  const __nv_bfloat16* bias, __nv_bfloat16* y) {
  const int64_t offset = static_cast<int64_t>(blockIdx.x) * kSide * kSide;
  a += offset;
  b += offset;
  y += offset;
  for (int i = threadIdx.x; i < kSide * kSide; i += blockDim.x) {
    const int row = i / kSide, col = i % kSide;
    float sum = to_float(bias[col]);
    for (int j = 0; j < kSide; ++j)
      sum += to_float(a[row * kSide + j]) * to_float(b[j * kSide + col]);
    y[i] = from_float<__nv_bfloat16>(0.5f * sum * (1.0f + erff(sum * 0.70710678f)));
  }
}
