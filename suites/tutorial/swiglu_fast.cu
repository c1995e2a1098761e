/* warpsmith
launches:
  - {kernel: swiglu, grid: "ceil_div(n, 256)", block: 256, args: "gate, up, y, n"}
*/
__global__ void swiglu(const float* gate, const float* up, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i >= n) return;
  const float g = gate[i];
  y[i] = g / (1 + expf(-g)) * up[i];
}
