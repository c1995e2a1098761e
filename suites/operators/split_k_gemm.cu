/* warpsmith
let:
  slice: 1024
  slices: ceil_div(k, slice)
temps:
  partials: {dtype: float32, shape: "slices, m, n"}
launches:
  - kernel: multiply_slices
    grid:   slices, ceil_div(m * n, 128)
    block:  128
    args:   a, b, partials, m, n, k, slice
  - kernel: add_partials
    grid:   ceil_div(m * n, 128)
    block:  128
    args:   partials, y, slices, m * n
*/
// One thread computes one output's dot product over one slice of k.
__global__ void multiply_slices(const __nv_bfloat16* a, const __nv_bfloat16* b, float* partials,
                                int m, int n, int64_t k, int64_t slice) {
  const int i = blockIdx.y * blockDim.x + threadIdx.x;
  if (i >= m * n) return;
  const int row = i / n, col = i % n;
  const int64_t first = blockIdx.x * slice, end = std::min(k, first + slice);
  float sum = 0.0f;
  for (int64_t j = first; j < end; ++j) sum += to_float(a[row * k + j]) * to_float(b[j * n + col]);
  partials[static_cast<int64_t>(blockIdx.x) * m * n + i] = sum;
}

// One thread adds the partial sums of each output.
__global__ void add_partials(const float* partials, __nv_bfloat16* y, int slices, int outputs) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i >= outputs) return;
  float sum = 0.0f;
  for (int64_t s = 0; s < slices; ++s) sum += partials[s * outputs + i];
  y[i] = from_float<__nv_bfloat16>(sum);
}
