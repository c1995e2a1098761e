/* warpsmith
launches:
  - kernel: gemv
    grid:   ceil_div(n, 4)
    block:  32, 4
    args:   x, weight, y, n, k
*/
// One warp computes each output from one row of the weight.
__global__ void gemv(const __nv_bfloat16* x, const __nv_bfloat16* weight, __nv_bfloat16* y, int n,
                     int k) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= n) return;  // The whole warp returns together.
  float sum = 0.0f;
  for (int i = threadIdx.x; i < k; i += 32) sum += to_float(weight[row * k + i]) * to_float(x[i]);
  sum = warp_reduce_sum(sum);
  if (threadIdx.x == 0) y[row] = from_float<__nv_bfloat16>(sum);
}
