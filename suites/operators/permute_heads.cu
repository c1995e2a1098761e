/* warpsmith
let:
  elements: batch * seq * heads * head_dim
launches:
  - kernel: permute_heads
    grid:   ceil_div(elements, 256)
    block:  256
    args:   x, y, elements, seq, heads, head_dim
*/
// One thread copies each element of the output.
__global__ void permute_heads(const __nv_bfloat16* x, __nv_bfloat16* y, int64_t n, int seq,
                              int heads, int head_dim) {
  const int64_t i = static_cast<int64_t>(blockIdx.x) * blockDim.x + threadIdx.x;
  if (i >= n) return;
  const int64_t row = i / head_dim;
  const int64_t position = row % seq, head = row / seq % heads, sample = row / seq / heads;
  y[i] = x[((sample * seq + position) * heads + head) * head_dim + i % head_dim];
}
