/* warpsmith
launches:
  - kernel: skinny_gemm
    grid:   ceil_div(n, 4)
    block:  32, 4
    args:   x, weight, y, m, n, k
*/
// One warp handles each row of the weight and multiplies it with one token after another.
__global__ void skinny_gemm(const __nv_bfloat16* x, const __nv_bfloat16* weight, __nv_bfloat16* y,
                            int m, int n, int k) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= n) return;  // The whole warp returns together.
  weight += row * k;
  for (int64_t token = 0; token < m; ++token) {
    float sum = 0.0f;
    for (int i = threadIdx.x; i < k; i += 32)
      sum += to_float(weight[i]) * to_float(x[token * k + i]);
    sum = warp_reduce_sum(sum);
    if (threadIdx.x == 0) y[token * n + row] = from_float<__nv_bfloat16>(sum);
  }
}
