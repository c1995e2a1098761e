/* warpsmith
let:
  slice: 64
zero: [dweight, dbias]
launches:
  - kernel: input_gradient
    grid:   ceil_div(rows, 4)
    block:  32, 4
    args:   dy, x, mean, rstd, weight, dx, rows, cols
  - kernel: parameter_gradients
    grid:   ceil_div(rows, slice), ceil_div(cols, 128)
    block:  128
    args:   dy, x, mean, rstd, dweight, dbias, rows, cols, slice
*/
// One warp computes each row of dx in two passes.
__global__ void input_gradient(const float* dy, const float* x, const float* mean,
                               const float* rstd, const float* weight, float* dx, int rows,
                               int cols) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  dy += row * cols;
  x += row * cols;
  dx += row * cols;
  const auto xhat = [&](int c) { return (x[c] - mean[row]) * rstd[row]; };

  float sum_g = 0.0f, sum_g_xhat = 0.0f;
  for (int c = threadIdx.x; c < cols; c += 32) {
    const float g = dy[c] * weight[c];
    sum_g += g;
    sum_g_xhat += g * xhat(c);
  }
  const float mean_g = warp_reduce_sum(sum_g) / cols;
  const float mean_g_xhat = warp_reduce_sum(sum_g_xhat) / cols;

  for (int c = threadIdx.x; c < cols; c += 32)
    dx[c] = rstd[row] * (dy[c] * weight[c] - mean_g - xhat(c) * mean_g_xhat);
}

// One thread sums a slice of rows in one column and adds its sums to the zeroed outputs.
__global__ void parameter_gradients(const float* dy, const float* x, const float* mean,
                                    const float* rstd, float* dweight, float* dbias, int rows,
                                    int cols, int slice) {
  const int c = blockIdx.y * blockDim.x + threadIdx.x;
  if (c >= cols) return;
  const int first = blockIdx.x * slice, end = min(rows, first + slice);
  float sum_dy_xhat = 0.0f, sum_dy = 0.0f;
  for (int row = first; row < end; ++row) {
    const int64_t i = static_cast<int64_t>(row) * cols + c;
    sum_dy_xhat += dy[i] * (x[i] - mean[row]) * rstd[row];
    sum_dy += dy[i];
  }
  atomicAdd(&dweight[c], sum_dy_xhat);
  atomicAdd(&dbias[c], sum_dy);
}
