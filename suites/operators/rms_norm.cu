/* warpsmith
launches:
  - kernel: rms_norm
    grid:   ceil_div(rows, 4)
    block:  32, 4
    args:   x, weight, y, eps, rows, cols
*/
// One warp handles each row in two passes.
__global__ void rms_norm(const __nv_bfloat16* x, const __nv_bfloat16* weight, __nv_bfloat16* y,
                         float eps, int rows, int cols) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  x += row * cols;
  y += row * cols;

  float squares = 0.0f;
  for (int c = threadIdx.x; c < cols; c += 32) squares += to_float(x[c]) * to_float(x[c]);
  const float rstd = rsqrtf(warp_reduce_sum(squares) / cols + eps);

  for (int c = threadIdx.x; c < cols; c += 32)
    y[c] = from_float<__nv_bfloat16>(to_float(x[c]) * rstd * to_float(weight[c]));
}
