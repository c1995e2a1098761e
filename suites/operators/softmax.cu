/* warpsmith
launches:
  - kernel: softmax
    grid:   ceil_div(rows, 4)
    block:  32, 4
    args:   x, y, rows, cols
*/
// One warp handles each row in three passes: maximum, sum and quotient.
__global__ void softmax(const __nv_bfloat16* x, __nv_bfloat16* y, int rows, int cols) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  x += row * cols;
  y += row * cols;

  float largest = -INFINITY;
  for (int c = threadIdx.x; c < cols; c += 32) largest = fmaxf(largest, to_float(x[c]));
  largest = warp_reduce_max(largest);

  float sum = 0.0f;
  for (int c = threadIdx.x; c < cols; c += 32) sum += expf(to_float(x[c]) - largest);
  sum = warp_reduce_sum(sum);

  for (int c = threadIdx.x; c < cols; c += 32)
    y[c] = from_float<__nv_bfloat16>(expf(to_float(x[c]) - largest) / sum);
}
