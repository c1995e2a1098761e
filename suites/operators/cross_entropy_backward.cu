/* warpsmith
launches:
  - kernel: cross_entropy_backward
    grid:   rows
    block:  256
    args:   logits, target, loss, dlogits, vocab
*/
// One block handles each row in three passes: maximum, sum and gradient.
__global__ void cross_entropy_backward(const __nv_bfloat16* logits, const int64_t* target,
                                       float* loss, __nv_bfloat16* dlogits, int vocab) {
  const int64_t row = blockIdx.x;
  logits += row * vocab;
  dlogits += row * vocab;
  const int64_t label = target[row];

  float largest = -INFINITY;
  for (int c = threadIdx.x; c < vocab; c += blockDim.x)
    largest = fmaxf(largest, to_float(logits[c]));
  largest = block_reduce_max(largest);

  float sum = 0.0f;
  for (int c = threadIdx.x; c < vocab; c += blockDim.x)
    sum += expf(to_float(logits[c]) - largest);
  sum = block_reduce_sum(sum);

  if (threadIdx.x == 0) loss[row] = logf(sum) + (largest - to_float(logits[label]));
  for (int c = threadIdx.x; c < vocab; c += blockDim.x) {
    const float probability = expf(to_float(logits[c]) - largest) / sum;
    dlogits[c] = from_float<__nv_bfloat16>(c == label ? probability - 1.0f : probability);
  }
}
