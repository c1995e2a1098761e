/* warpsmith
let:
  elements: batch * channels * height * width
launches:
  - kernel: depthwise_conv2d
    grid:   ceil_div(elements, 256)
    block:  256
    args:   x, weight, y, elements, channels, height, width
*/
// One thread computes each output pixel.
__global__ void depthwise_conv2d(const float* x, const float* weight, float* y, int64_t n,
                                 int channels, int height, int width) {
  const int64_t i = static_cast<int64_t>(blockIdx.x) * blockDim.x + threadIdx.x;
  if (i >= n) return;
  const int col = i % width, row = i / width % height, channel = i / width / height % channels;
  float sum = 0.0f;
  for (int dr = -1; dr <= 1; ++dr) {
    for (int dc = -1; dc <= 1; ++dc) {
      if (row + dr < 0 || row + dr >= height || col + dc < 0 || col + dc >= width) continue;
      sum += weight[channel * 9 + (dr + 1) * 3 + dc + 1] * x[i + dr * width + dc];
    }
  }
  y[i] = sum;
}
