/* warpsmith
launches:
  - kernel: log_softmax
    grid:   rows
    block:  256
    args:   x, y, cols
*/
// One block handles each row in three passes: maximum, sum and difference.
__global__ void log_softmax(const __nv_bfloat16* x, __nv_bfloat16* y, int cols) {
  const int64_t row = blockIdx.x;
  x += row * cols;
  y += row * cols;

  float largest = -INFINITY;
  for (int c = threadIdx.x; c < cols; c += blockDim.x) largest = fmaxf(largest, to_float(x[c]));
  largest = block_reduce_max(largest);

  float sum = 0.0f;
  for (int c = threadIdx.x; c < cols; c += blockDim.x) sum += expf(to_float(x[c]) - largest);
  sum = block_reduce_sum(sum);

  const float log_sum = logf(sum);
  for (int c = threadIdx.x; c < cols; c += blockDim.x)
    y[c] = from_float<__nv_bfloat16>(to_float(x[c]) - largest - log_sum);
}
