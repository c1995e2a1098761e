/* warpsmith
launches:
  - kernel: layer_norm
    grid:   ceil_div(rows, 4)
    block:  32, 4
    args:   x, weight, bias, y, eps, rows, cols
*/
// One warp handles each row in three passes: mean, variance and output. The variance has a pass of
// its own, because E[x^2] - E[x]^2 cancels when the mean is large.
__global__ void layer_norm(const __nv_bfloat16* x, const __nv_bfloat16* weight,
                           const __nv_bfloat16* bias, __nv_bfloat16* y, float eps, int rows,
                           int cols) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  x += row * cols;
  y += row * cols;

  float sum = 0.0f;
  for (int c = threadIdx.x; c < cols; c += 32) sum += to_float(x[c]);
  const float mean = warp_reduce_sum(sum) / cols;

  float squares = 0.0f;
  for (int c = threadIdx.x; c < cols; c += 32) {
    const float centered = to_float(x[c]) - mean;
    squares += centered * centered;
  }
  const float rstd = rsqrtf(warp_reduce_sum(squares) / cols + eps);

  for (int c = threadIdx.x; c < cols; c += 32) {
    const float normalized = (to_float(x[c]) - mean) * rstd;
    y[c] = from_float<__nv_bfloat16>(normalized * to_float(weight[c]) + to_float(bias[c]));
  }
}
