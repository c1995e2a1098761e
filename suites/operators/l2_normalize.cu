/* warpsmith
launches:
  - kernel: l2_normalize
    grid:   ceil_div(rows, 4)
    block:  32, 4
    args:   x, y, eps, rows, cols
*/
// One warp handles each row in two passes.
__global__ void l2_normalize(const float* x, float* y, float eps, int rows, int cols) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  x += row * cols;
  y += row * cols;

  float squares = 0.0f;
  for (int c = threadIdx.x; c < cols; c += 32) squares += x[c] * x[c];
  const float norm = fmaxf(sqrtf(warp_reduce_sum(squares)), eps);

  for (int c = threadIdx.x; c < cols; c += 32) y[c] = x[c] / norm;
}
