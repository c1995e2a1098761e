/* warpsmith
launches:
  - kernel: relu
    grid:   ceil_div(rows * cols, 256)
    block:  256
    args:   x, y, rows * cols
*/
// One thread computes each element.
__global__ void relu(const float* x, float* y, int64_t n) {
  const int64_t i = static_cast<int64_t>(blockIdx.x) * blockDim.x + threadIdx.x;
  if (i < n) y[i] = fmaxf(x[i], 0.0f);
}
