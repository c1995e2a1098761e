"""Kernels for 30 problems of KernelBench, levels 1 and 2: what a good engineer writes in ten minutes.

`kernel(problem, task)` is the candidate's text for a problem ("1/21": level and number) and the task that
`warpsmith import kernelbench` made of it.
"""
GELU = "0.5f * x * (1 + erff(x * 0.70710678f))"
MISH = "x * tanhf(x > 20 ? x : log1pf(expf(x)))"

# out[i] = f(x[i])
ELEMENTS = {
    "1/21": "1 / (1 + expf(-x))",
    "1/22": "tanhf(x)",
    "1/25": "x / (1 + expf(-x))",
    "1/26": GELU,
    "1/27": "1.05070099f * (x > 0 ? x : 1.67326324f * expm1f(x))",
    "1/28": "fminf(fmaxf(x / 6 + 0.5f, 0), 1)",
    "1/29": "x > 20 ? x : log1pf(expf(x))",
    "1/30": "x / (1 + fabsf(x))",
    "1/88": "0.5f * x * (1 + tanhf(0.79788456f * (x + 0.044715f * x * x * x)))",
}
# out = g(x, s, n): s is the sum of f(x) over the n elements of a row
ROWS = {
    "1/38": ("fabsf(x)", "x * (n / s)"),
    "1/39": ("x * x", "x * rsqrtf(s)"),
}
SOFTMAX = {"1/23": "expf(x - m) / s", "1/24": "x - m - logf(s)"}
# PyTorch's matrix product or convolution, then out = f(x, b) in place; b: what the third column names, one a channel
FUSED = {
    "2/12": ("gemm", "fmaxf(2 * x, 0.2f * x)", ""),
    "2/29": ("linear", "mish(mish(x))", ""),
    "2/53": ("gemm", "gelu(fminf(fmaxf(0.5f * x, -2), 2))", ""),
    "2/59": ("matmul", "2 * x / (1 + expf(-x))", ""),
    "2/63": ("linear", "0.5f * fmaxf(x, 0)", ""),
    "2/70": ("gemm", "2 / (1 + expf(-x)) + x", ""),
    "2/76": ("gemm", "fmaxf(x + b, 0)", "bias"),
    "2/86": ("linear", "gelu(x / 10)", ""),
    "2/95": ("matmul", "fminf(gelu(tanhf((x + b) / (1 + expf(-x - b)))), 1)", "add_value"),
    "2/1": ("conv", "fmaxf(x, 0) + b", "bias"),
    "2/31": ("conv", "2 * (fminf(x, 0.5f) + b)", "bias"),
    "2/57": ("conv", "fmaxf(x, 0) * fminf((fmaxf(x, 0) + 3) / 6, 1)", ""),
    "2/69": ("conv", "fmaxf(x * fminf(fmaxf(x + 3, 0), 6) / 6, 0)", ""),
    "2/87": ("conv", "mish(x - 0.7f)", ""),
}
OTHERS = {
    "1/34": """/* warpsmith
launches: [{kernel: normalize, grid: batch_size * features, block: 1024, args: "x, out, dim1 * dim2"}]
*/
__global__ void normalize(const float* x, float* out, int n) {
  x += static_cast<int64_t>(blockIdx.x) * n;
  out += static_cast<int64_t>(blockIdx.x) * n;
  float sum = 0, squares = 0;
  for (int i = threadIdx.x; i < n; i += 1024) {
    sum += x[i];
    squares += x[i] * x[i];
  }
  const float mean = block_reduce_sum<1024>(sum) / n;
  const float scale = rsqrtf(fmaxf(block_reduce_sum<1024>(squares) / n - mean * mean, 0) + 1e-5f);
  for (int i = threadIdx.x; i < n; i += 1024) out[i] = (x[i] - mean) * scale;
}
""",
    "1/36": """/* warpsmith
let: {pixels: dim1 * dim2}
launches: [{kernel: normalize, grid: "ceil_div(pixels, 256), batch_size", block: 256, args: "x, out, features, pixels"}]
*/
__global__ void normalize(const float* x, float* out, int features, int pixels) {
  const int pixel = blockIdx.x * 256 + threadIdx.x;
  if (pixel >= pixels) return;
  const int64_t first = static_cast<int64_t>(blockIdx.y) * features * pixels + pixel;
  float sum = 0;
  for (int f = 0; f < features; ++f) {
    const float v = x[first + static_cast<int64_t>(f) * pixels];
    sum += v * v;
  }
  const float scale = rsqrtf(sum / features + 1e-5f);
  for (int f = 0; f < features; ++f) {
    const int64_t i = first + static_cast<int64_t>(f) * pixels;
    out[i] = x[i] * scale;
  }
}
""",
    "1/47": """/* warpsmith
launches: [{kernel: sum, grid: "ceil_div(dim2, 128), batch_size", block: 128, args: "x, out, dim1, dim2"}]
*/
__global__ void sum(const float* x, float* out, int rows, int cols) {
  const int c = blockIdx.x * 128 + threadIdx.x;
  if (c >= cols) return;
  x += static_cast<int64_t>(blockIdx.y) * rows * cols + c;
  float sums[4] = {};
  for (int r = 0; r < rows; ++r) sums[r % 4] += x[static_cast<int64_t>(r) * cols];
  out[static_cast<int64_t>(blockIdx.y) * cols + c] = sums[0] + sums[1] + sums[2] + sums[3];
}
""",
}

MAP = """/* warpsmith
launches: [{kernel: map, grid: "ceil_div(SIZE, 1024)", block: 256, args: "x, out, SIZE"}]
*/
__device__ float f(float x) { return FUNCTION; }
__global__ void map(const float* x, float* out, int64_t n) {
  const int64_t i = 4 * (static_cast<int64_t>(blockIdx.x) * 256 + threadIdx.x);
  if (i + 4 <= n) {
    const float4 v = *reinterpret_cast<const float4*>(x + i);
    *reinterpret_cast<float4*>(out + i) = make_float4(f(v.x), f(v.y), f(v.z), f(v.w));
  } else {
    for (int64_t j = i; j < n; ++j) out[j] = f(x[j]);
  }
}
"""
ROW = """/* warpsmith
launches: [{kernel: row, grid: batch_size, block: 1024, args: "x, out, dim"}]
*/
__global__ void row(const float* in, float* out, int n) {
  in += static_cast<int64_t>(blockIdx.x) * n;
  out += static_cast<int64_t>(blockIdx.x) * n;
  float s = 0;
  for (int i = threadIdx.x; i < n; i += 1024) {
    const float x = in[i];
    s += SUMMED;
  }
  s = block_reduce_sum<1024>(s);
  for (int i = threadIdx.x; i < n; i += 1024) {
    const float x = in[i];
    out[i] = RESULT;
  }
}
"""
SOFTMAX_ROW = """/* warpsmith
launches: [{kernel: row, grid: batch_size, block: 1024, args: "x, out, dim"}]
*/
__global__ void row(const float* in, float* out, int n) {
  in += static_cast<int64_t>(blockIdx.x) * n;
  out += static_cast<int64_t>(blockIdx.x) * n;
  float most = -3.4e38f, s = 0;  // s in units of exp(most), both for this thread's elements
  for (int i = threadIdx.x; i < n; i += 1024) {
    const float x = in[i];
    if (x > most) {
      s *= expf(most - x);
      most = x;
    }
    s += expf(x - most);
  }
  const float m = block_reduce_max<1024>(most);
  s = block_reduce_sum<1024>(s * expf(most - m));
  for (int i = threadIdx.x; i < n; i += 1024) {
    const float x = in[i];
    out[i] = RESULT;
  }
}
"""
FUSED_STEPS = """/* warpsmith
temps: {sums: {dtype: float32, shape: "SHAPE"}}
launches:
  - {op: ROUTINE, args: "x, NAME_weightBIAS", out: sums}
  - {kernel: finish, grid: "ceil_div(SIZE, 1024)", block: 256, args: "sums, out, SIZEMORE"}
*/
__device__ float gelu(float x) { return GELU; }
__device__ float mish(float x) { return MISH; }
__device__ float f(float x, float b) { return FUNCTION; }
__global__ void finish(const float* x, float* out, int64_t nPARAMETERS) {
  const int64_t first = 1024 * static_cast<int64_t>(blockIdx.x) + threadIdx.x;
  for (int64_t i = first; i < first + 1024 && i < n; i += 256) out[i] = f(x[i], B);
}
"""


def _put(text, **parts):
    for name, part in parts.items():
        text = text.replace(name, part)
    return text


def kernel(problem, task):
    shape = [str(size) for size in next(iter(task["outputs"].values()))["shape"]]
    size = " * ".join(f"({s})" if " " in s else s for s in shape)
    if problem in ELEMENTS:
        return _put(MAP, FUNCTION=ELEMENTS[problem], SIZE=size)
    if problem in ROWS:
        return _put(ROW, SUMMED=ROWS[problem][0], RESULT=ROWS[problem][1])
    if problem in SOFTMAX:
        return _put(SOFTMAX_ROW, RESULT=SOFTMAX[problem])
    if problem in OTHERS:
        return OTHERS[problem]
    layer, function, added = FUSED[problem]
    pixels = " * ".join(f"({s})" for s in shape[2:]) or "1"
    return _put(FUSED_STEPS, SHAPE=", ".join(shape), SIZE=size, ROUTINE="conv2d" if layer == "conv" else "linear",
                NAME=layer, BIAS=f", {layer}_bias" if f"{layer}_bias" in task["inputs"] else "",
                MORE=f", {added}, {shape[1]}, {pixels}" if added else "", GELU=GELU, MISH=MISH, FUNCTION=function,
                PARAMETERS=", const float* b, int channels, int pixels" if added else "",
                B="b[i / pixels % channels]" if added else "0")


PROBLEMS = [*ELEMENTS, *ROWS, *SOFTMAX, *OTHERS, *FUSED]
