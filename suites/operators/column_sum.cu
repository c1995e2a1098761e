/* warpsmith
let:
  slice: 256
  slices: ceil_div(rows, slice)
temps:
  partials: {dtype: float32, shape: "slices, cols"}
launches:
  - kernel: sum_slices
    grid:   slices, ceil_div(cols, 128)
    block:  128
    args:   x, partials, rows, cols, slice
  - kernel: add_partials
    grid:   ceil_div(cols, 128)
    block:  128
    args:   partials, y, slices, cols
*/
// One thread sums a slice of rows in one column.
__global__ void sum_slices(const __nv_bfloat16* x, float* partials, int rows, int cols, int slice) {
  const int c = blockIdx.y * blockDim.x + threadIdx.x;
  if (c >= cols) return;
  const int first = blockIdx.x * slice, end = min(rows, first + slice);
  float sum = 0.0f;
  for (int64_t row = first; row < end; ++row) sum += to_float(x[row * cols + c]);
  partials[static_cast<int64_t>(blockIdx.x) * cols + c] = sum;
}

// One thread adds the partial sums of each column.
__global__ void add_partials(const float* partials, __nv_bfloat16* y, int slices, int cols) {
  const int c = blockIdx.x * blockDim.x + threadIdx.x;
  if (c >= cols) return;
  float sum = 0.0f;
  for (int64_t s = 0; s < slices; ++s) sum += partials[s * cols + c];
  y[c] = from_float<__nv_bfloat16>(sum);
}
