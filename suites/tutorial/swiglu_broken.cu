/* warpsmith
launches:
  - {kernel: swiglu, grid: "n / 256", block: 256, args: "gate, up, y, n"}
*/
__global__ void swiglu(const float* gate, const float* up, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i >= n) return;
  const double g = gate[i];
  y[i] = g / (1 + exp(-g)) * up[i];
}
