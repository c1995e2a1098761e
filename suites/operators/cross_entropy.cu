/* warpsmith
launches:
  - kernel: cross_entropy
    grid:   rows
    block:  256
    args:   logits, target, loss, vocab
*/
// One block handles each row in two passes: maximum and sum.
__global__ void cross_entropy(const __nv_bfloat16* logits, const int64_t* target, float* loss,
                              int vocab) {
  const int64_t row = blockIdx.x;
  logits += row * vocab;

  float largest = -INFINITY;
  for (int c = threadIdx.x; c < vocab; c += blockDim.x)
    largest = fmaxf(largest, to_float(logits[c]));
  largest = block_reduce_max(largest);

  float sum = 0.0f;
  for (int c = threadIdx.x; c < vocab; c += blockDim.x)
    sum += expf(to_float(logits[c]) - largest);
  sum = block_reduce_sum(sum);

  if (threadIdx.x == 0) loss[row] = logf(sum) + (largest - to_float(logits[target[row]]));
}
