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
    args:   prediction, label, partials, rows * cols, chunk
  - kernel: add_partials
    grid:   1
    block:  256
    args:   partials, loss, chunks, rows * cols
*/
// One block sums the losses of each chunk of elements.
__global__ void sum_chunks(const float* prediction, const float* label, float* partials, int64_t n,
                           int64_t chunk) {
  const int64_t first = blockIdx.x * chunk, end = std::min(n, first + chunk);
  float sum = 0.0f;
  for (int64_t i = first + threadIdx.x; i < end; i += blockDim.x)
    sum += fmaxf(1.0f - prediction[i] * label[i], 0.0f);
  sum = block_reduce_sum(sum);
  if (threadIdx.x == 0) partials[blockIdx.x] = sum;
}

// A single block adds the partial sums.
__global__ void add_partials(const float* partials, float* loss, int chunks, int64_t n) {
  float sum = 0.0f;
  for (int i = threadIdx.x; i < chunks; i += blockDim.x) sum += partials[i];
  sum = block_reduce_sum(sum);
  if (threadIdx.x == 0) *loss = sum / n;
}
