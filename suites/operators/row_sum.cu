/* warpsmith
launches:
  - kernel: row_sum
    grid:   ceil_div(rows, 4)
    block:  32, 4
    args:   x, y, rows, cols
*/
// One warp sums each row.
__global__ void row_sum(const float* x, float* y, int rows, int cols) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  float sum = 0.0f;
  for (int c = threadIdx.x; c < cols; c += 32) sum += x[row * cols + c];
  sum = warp_reduce_sum(sum);
  if (threadIdx.x == 0) y[row] = sum;
}
