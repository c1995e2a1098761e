/* warpsmith
launches:
  - kernel: gemm
    grid:   ceil_div(m, 8), ceil_div(n, 32)
    block:  32, 8
    args:   a, b, y, m, n, k
*/
// One thread computes each output, without shared memory or tensor cores.
__global__ void gemm(const __nv_bfloat16* a, const __nv_bfloat16* b, __nv_bfloat16* y, int m, int n,
                     int k) {
  const int64_t row = blockIdx.x * blockDim.y + threadIdx.y;
  const int64_t col = blockIdx.y * blockDim.x + threadIdx.x;
  if (row >= m || col >= n) return;
  float sum = 0.0f;
  for (int64_t j = 0; j < k; ++j) sum += to_float(a[row * k + j]) * to_float(b[j * n + col]);
  y[row * n + col] = from_float<__nv_bfloat16>(sum);
}
