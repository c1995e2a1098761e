/* warpsmith
launches:
  - kernel: add_rms_norm
    grid:   ceil_div(rows, 4)
    block:  32, 4
    args:   x, residual, weight, y, hidden, eps, rows, cols
*/
// One warp handles each row. In the second pass, each thread reads back the sums that it wrote.
__global__ void add_rms_norm(const __nv_bfloat16* x, const __nv_bfloat16* residual,
                             const __nv_bfloat16* weight, __nv_bfloat16* y, __nv_bfloat16* hidden,
                             float eps, int rows, int cols) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  x += row * cols;
  residual += row * cols;
  y += row * cols;
  hidden += row * cols;

  float squares = 0.0f;
  for (int c = threadIdx.x; c < cols; c += 32) {
    const float sum = to_float(x[c]) + to_float(residual[c]);
    hidden[c] = from_float<__nv_bfloat16>(sum);
    squares += sum * sum;
  }
  const float rstd = rsqrtf(warp_reduce_sum(squares) / cols + eps);

  for (int c = threadIdx.x; c < cols; c += 32)
    y[c] = from_float<__nv_bfloat16>(to_float(hidden[c]) * rstd * to_float(weight[c]));
}
