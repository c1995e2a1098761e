/* warpsmith
launches:
  - kernel: transpose_bf16_odd
    grid:   ceil_div(rows, 8), ceil_div(cols, 32)
    block:  32, 8
    args:   x, y, rows, cols
*/
// One thread copies each element. The reads are coalesced, but the writes are not.
__global__ void transpose_bf16_odd(const __nv_bfloat16* x, __nv_bfloat16* y, int rows, int cols) {
  const int64_t r = blockIdx.x * blockDim.y + threadIdx.y;
  const int64_t c = blockIdx.y * blockDim.x + threadIdx.x;
  if (r < rows && c < cols) y[c * rows + r] = x[r * cols + c];
}
