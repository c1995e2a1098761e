/* warpsmith
let:
  chunk: 16384
  chunks: ceil_div(rows * cols, chunk)
temps:
  partials: {dtype: float32, shape: chunks}
launches:
  - kernel: sum_chunks
    grid:   chunks
    block:  256
    args:   log_probs, target, partials, rows * cols, chunk
  - kernel: add_partials
    grid:   1
    block:  256
    args:   partials, loss, chunks, rows
*/
// One block sums the losses of each chunk of elements.
__global__ void sum_chunks(const float* log_probs, const float* target, float* partials, int64_t n,
                           int64_t chunk) {
  const int64_t first = blockIdx.x * chunk, end = std::min(n, first + chunk);
  float sum = 0.0f;
  for (int64_t i = first + threadIdx.x; i < end; i += blockDim.x)
    if (target[i] > 0.0f) sum += target[i] * (logf(target[i]) - log_probs[i]);
  sum = block_reduce_sum(sum);
  if (threadIdx.x == 0) partials[blockIdx.x] = sum;
}

// A single block adds the partial sums.
__global__ void add_partials(const float* partials, float* loss, int chunks, int64_t rows) {
  float sum = 0.0f;
  for (int i = threadIdx.x; i < chunks; i += blockDim.x) sum += partials[i];
  sum = block_reduce_sum(sum);
  if (threadIdx.x == 0) *loss = sum / rows;
}
