/* warpsmith
launches:
  - kernel: silu_and_mul
    grid:   ceil_div(rows * cols, 256)
    block:  256
    args:   gate, up, y, rows * cols
*/
// One thread computes each element.
__global__ void silu_and_mul(const __nv_bfloat16* gate, const __nv_bfloat16* up, __nv_bfloat16* y,
                             int64_t n) {
  const int64_t i = static_cast<int64_t>(blockIdx.x) * blockDim.x + threadIdx.x;
  if (i >= n) return;
  const float g = to_float(gate[i]);
  y[i] = from_float<__nv_bfloat16>(g / (1.0f + expf(-g)) * to_float(up[i]));
}
