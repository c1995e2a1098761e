/* warpsmith
launches:
  - kernel: bias_residual_odd
    grid:   ceil_div(rows * cols, 256)
    block:  256
    args:   x, bias, r, y, scale, rows * cols, cols
*/
// One thread computes each element.
__global__ void bias_residual_odd(const __nv_bfloat16* x, const __nv_bfloat16* bias,
                                  const __nv_bfloat16* r, __nv_bfloat16* y, float scale, int64_t n,
                                  int cols) {
  const int64_t i = static_cast<int64_t>(blockIdx.x) * blockDim.x + threadIdx.x;
  if (i >= n) return;
  const float biased = to_float(x[i]) + to_float(bias[i % cols]);
  y[i] = from_float<__nv_bfloat16>(biased * scale + to_float(r[i]));
}
