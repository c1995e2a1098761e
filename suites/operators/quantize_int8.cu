/* warpsmith
launches:
  - kernel: quantize_int8
    grid:   ceil_div(rows, 4)
    block:  32, 4
    args:   x, q, scale, rows, cols
*/
// One warp handles each row in two passes: largest magnitude and quotient.
__global__ void quantize_int8(const __nv_bfloat16* x, int8_t* q, float* scale, int rows, int cols) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  x += row * cols;
  q += row * cols;

  float amax = 0.0f;
  for (int c = threadIdx.x; c < cols; c += 32) amax = fmaxf(amax, fabsf(to_float(x[c])));
  const float step = warp_reduce_max(amax) / 127.0f;

  if (threadIdx.x == 0) scale[row] = step;
  for (int c = threadIdx.x; c < cols; c += 32)
    q[c] = static_cast<int8_t>(rintf(to_float(x[c]) / step));
}
