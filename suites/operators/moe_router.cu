/* warpsmith
launches:
  - kernel: moe_router
    grid:   ceil_div(tokens, 4)
    block:  32, 4
    args:   logits, weights, chosen, tokens, experts
*/
constexpr int kTop = 8;

// One warp handles each token. Softmax preserves order, so each of the last passes finds the next
// expert by descending logit and, among equal logits, by ascending index.
__global__ void moe_router(const float* logits, float* weights, int64_t* chosen, int tokens,
                           int experts) {
  const int64_t row = static_cast<int64_t>(blockIdx.x) * blockDim.y + threadIdx.y;
  if (row >= tokens) return;  // The whole warp returns together.
  logits += row * experts;

  float largest = -INFINITY;
  for (int c = threadIdx.x; c < experts; c += 32) largest = fmaxf(largest, logits[c]);
  largest = warp_reduce_max(largest);

  float sum = 0.0f;
  for (int c = threadIdx.x; c < experts; c += 32) sum += expf(logits[c] - largest);
  sum = warp_reduce_sum(sum);

  float last = INFINITY;
  int last_index = -1;
  for (int rank = 0; rank < kTop; ++rank) {
    float best = -INFINITY;
    int best_index = INT_MAX;
    for (int c = threadIdx.x; c < experts; c += 32) {
      const float value = logits[c];
      const bool remains = value < last || (value == last && c > last_index);
      if (remains && (value > best || best_index == INT_MAX)) {
        best = value;
        best_index = c;
      }
    }
    last = warp_reduce_max(best);
    last_index = warp_reduce_min(best == last ? best_index : INT_MAX);
    if (threadIdx.x == 0) {
      weights[row * kTop + rank] = expf(last - largest) / sum;
      chosen[row * kTop + rank] = last_index;
    }
  }
}
