/* warpsmith
launches:
  - kernel: causal_softmax
    grid:   ceil_div(heads * seq, 4)
    block:  32, 4
    args:   scores, y, scale, heads * seq, seq
*/
// One warp handles each row in three passes, which read only the unmasked scores.
__global__ void causal_softmax(const __nv_bfloat16* scores, __nv_bfloat16* y, float scale,
                               int64_t rows, int seq) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= rows) return;  // The whole warp returns together.
  scores += row * seq;
  y += row * seq;
  const int visible = row % seq + 1;
  const auto scaled = [&](int c) { return scale * to_float(scores[c]); };

  float largest = -INFINITY;
  for (int c = threadIdx.x; c < visible; c += 32) largest = fmaxf(largest, scaled(c));
  largest = warp_reduce_max(largest);

  float sum = 0.0f;
  for (int c = threadIdx.x; c < visible; c += 32) sum += expf(scaled(c) - largest);
  sum = warp_reduce_sum(sum);

  for (int c = threadIdx.x; c < seq; c += 32)
    y[c] = from_float<__nv_bfloat16>(c < visible ? expf(scaled(c) - largest) / sum : 0.0f);
}
