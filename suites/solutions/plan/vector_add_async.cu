// The kernel waits for its asynchronous copy.
/* warpsmith
launches:
  - {kernel: add, grid: "ceil_div(n, 256)", block: 256, args: "a, b, c, n"}
*/
__global__ void add(const float* a, const float* b, float* c, int n) {
  __shared__ float tile[256];
  const int i = blockIdx.x * 256 + threadIdx.x;
  copy_async(&tile[threadIdx.x], a + i, i < n);
  copy_async_commit();
  copy_async_wait<0>();
  if (i < n) c[i] = tile[threadIdx.x] + b[i];
}
