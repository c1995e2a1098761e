/* warpsmith
launches:
  - kernel: affine_gelu_residual
    grid:   ceil_div(rows * cols, 256)
    block:  256
    args:   x, r, y, a, b, rows * cols
*/
// One thread computes each element.
__global__ void affine_gelu_residual(const __nv_bfloat16* x, const __nv_bfloat16* r,
                                     __nv_bfloat16* y, float a, float b, int64_t n) {
  const int64_t i = static_cast<int64_t>(blockIdx.x) * blockDim.x + threadIdx.x;
  if (i >= n) return;
  const float v = a * to_float(x[i]) + b;
  const float gelu = 0.5f * v * (1.0f + tanhf(0.79788456f * (v + 0.044715f * v * v * v)));
  y[i] = from_float<__nv_bfloat16>(gelu + to_float(r[i]));
}
