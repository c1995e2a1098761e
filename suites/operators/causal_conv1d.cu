/* warpsmith
let:
  elements: batch * channels * seq
launches:
  - kernel: causal_conv1d
    grid:   ceil_div(elements, 256)
    block:  256
    args:   x, weight, bias, y, elements, channels, seq
*/
constexpr int kTaps = 4;

// One thread computes each output.
__global__ void causal_conv1d(const __nv_bfloat16* x, const __nv_bfloat16* weight,
                              const __nv_bfloat16* bias, __nv_bfloat16* y, int64_t n, int channels,
                              int seq) {
  const int64_t i = static_cast<int64_t>(blockIdx.x) * blockDim.x + threadIdx.x;
  if (i >= n) return;
  const int position = i % seq, channel = i / seq % channels;
  float sum = to_float(bias[channel]);
  for (int tap = 0; tap < kTaps; ++tap) {
    const int lag = kTaps - 1 - tap;
    if (lag <= position) sum += to_float(weight[channel * kTaps + tap]) * to_float(x[i - lag]);
  }
  y[i] = from_float<__nv_bfloat16>(sum / (1.0f + expf(-sum)));
}
