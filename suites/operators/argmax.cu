/* warpsmith
launches:
  - kernel: argmax
    grid:   ceil_div(rows, 4)
    block:  32, 4
    args:   x, index, rows, cols
*/
// One warp handles each row. Among equal elements, the first wins.
__global__ void argmax(const float* x, int64_t* index, int rows, int cols) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  x += row * cols;

  float best = x[0];
  int best_index = 0;
  for (int c = threadIdx.x; c < cols; c += 32) {
    if (x[c] > best) {
      best = x[c];
      best_index = c;
    }
  }
  const float largest = warp_reduce_max(best);
  best_index = warp_reduce_min(best == largest ? best_index : INT_MAX);
  if (threadIdx.x == 0) index[row] = best_index;
}
