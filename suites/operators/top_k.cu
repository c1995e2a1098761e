/* warpsmith
launches:
  - kernel: top_k
    grid:   ceil_div(rows, 4)
    block:  32, 4
    args:   x, values, indices, rows, cols
*/
constexpr int kTop = 8;

// One warp handles each row. Each pass finds the next element by descending value and, among equal
// values, by ascending index.
__global__ void top_k(const __nv_bfloat16* x, __nv_bfloat16* values, int64_t* indices, int rows,
                      int cols) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  x += row * cols;

  float last = INFINITY;
  int last_index = -1;
  for (int rank = 0; rank < kTop; ++rank) {
    float best = -INFINITY;
    int best_index = INT_MAX;
    for (int c = threadIdx.x; c < cols; c += 32) {
      const float value = to_float(x[c]);
      const bool remains = value < last || (value == last && c > last_index);
      if (remains && (value > best || best_index == INT_MAX)) {
        best = value;
        best_index = c;
      }
    }
    last = warp_reduce_max(best);
    last_index = warp_reduce_min(best == last ? best_index : INT_MAX);
    if (threadIdx.x == 0) {
      values[row * kTop + rank] = x[last_index];
      indices[row * kTop + rank] = last_index;
    }
  }
}
