"""A task with a fast, a slow and a wrong kernel."""

SUITE = """suite: s
tasks:
  - id: double
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: "def reference(x: Tensor) -> Tensor:\\n    return x * 2"
    cases: {host: {train: [{n: 16384}]}}
"""
FAST = """/* warpsmith
launches: [{kernel: twice, grid: "ceil_div(n, 256)", block: 256, args: "x, y, n"}]
*/
__global__ void twice(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = x[i] * 2;
}
"""
DELAY = "for (volatile int k = 0; k < 100; k = k + 1) {}\n  "
SLOW = FAST.replace("if (i < n)", DELAY + "if (i < n)")
WRONG = SLOW.replace("* 2", "* 3")
