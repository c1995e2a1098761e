/* warpsmith
launches:
  - kernel: cumsum
    grid:   ceil_div(rows, 4)
    block:  32, 4
    args:   x, y, rows, cols
*/
// Returns the sum of `value` over the lanes before this one.
__device__ float warp_exclusive_sum(float value) {
  for (int distance = 1; distance < 32; distance *= 2) {
    const float earlier = __shfl_up_sync(0xffffffff, value, distance);
    if (lane_id() >= distance) value += earlier;
  }
  value = __shfl_up_sync(0xffffffff, value, 1);
  return lane_id() == 0 ? 0.0f : value;
}

// One warp handles each row, and each lane owns one contiguous segment. A lane sums its segment,
// adds up the totals of the earlier lanes, and then scans its segment from there.
__global__ void cumsum(const float* x, float* y, int rows, int cols) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  x += row * cols;
  y += row * cols;
  const int segment = ceil_div(cols, 32);
  const int first = lane_id() * segment, end = min(cols, first + segment);

  float total = 0.0f;
  for (int c = first; c < end; ++c) total += x[c];
  const float before = warp_exclusive_sum(total);

  float sum = 0.0f;
  for (int c = first; c < end; ++c) {
    sum += x[c];
    y[c] = before + sum;
  }
}
