"""A right CUDA solution of each problem, and edits that make it wrong at the problem's sizes."""

from problems import PROBLEMS

MODULE = '''import torch
from torch import nn
from torch.utils.cpp_extension import load_inline

source = """
{kernels}
torch::Tensor run({tensors}) {{
  const float* x = xs.data_ptr<float>();
{host}
  return ys;
}}
"""
extension = load_inline("solution", "torch::Tensor run({tensors});", source, functions=["run"])


class ModelNew(nn.Module):
    def __init__(self{parameters}):
        super().__init__()
        {state}

    def forward(self, {arguments}):
        return extension.run({passed})
'''


def solution(name, kernels, host, **mistakes):
    problem = PROBLEMS[name]
    passed = problem.arguments + (", self.weight" if problem.parameters else "")
    source = MODULE.format(
        kernels=kernels,
        host=host,
        tensors="torch::Tensor xs" + (", torch::Tensor zs" if "," in passed else ""),
        passed=passed,
        **vars(problem),
    )
    return name, (source, mistakes)


BLOCK_SUM = """__device__ float sum_of_block(float value) {
  __shared__ float sums[256];
  sums[threadIdx.x] = value;
  __syncthreads();  // stored
  for (int half = 128; half > 0; half /= 2) {
    if (threadIdx.x < half) sums[threadIdx.x] += sums[threadIdx.x + half];
    __syncthreads();  // added
  }
  return sums[0];
}
"""
TILES = """__global__ void product(const float* a, const float* b, float* c, int m, int k, int n) {
  __shared__ float as[16][16], bs[16][16];
  const int tx = threadIdx.x, ty = threadIdx.y;
  const int row = blockIdx.y * 16 + ty, col = blockIdx.x * 16 + tx;
  float sum = 0;
  for (int t = 0; t < (k + 15) / 16; ++t) {
    as[ty][tx] = row < m && t * 16 + tx < k ? a[row * k + t * 16 + tx] : 0;
    bs[ty][tx] = col < n && t * 16 + ty < k ? b[(t * 16 + ty) * n + col] : 0;
    __syncthreads();  // loaded
    for (int i = 0; i < 16; ++i) sum += as[ty][i] * bs[i][tx];
    __syncthreads();  // used
  }
  if (row < m && col < n) c[row * n + col] = sum;
}
"""
LAUNCH_TILES = """  const int m = xs.size(0), k = xs.size(1), n = zs.size(1);
  auto ys = torch::empty({m, n}, xs.options());
  const dim3 grid((n + 15) / 16, (m + 15) / 16);
  product<<<grid, dim3(16, 16)>>>(x, zs.data_ptr<float>(), ys.data_ptr<float>(), m, k, n);"""

SOLUTIONS = dict(
    [
        solution(
            "swish",
            """__global__ void swish(const float* x, float* y, long n) {
  const long stride = (long)gridDim.x * blockDim.x;
  for (long i = (long)blockIdx.x * blockDim.x + threadIdx.x; i < n; i += stride)
    y[i] = x[i] / (1 + expf(-x[i]));
}""",
            """  auto ys = torch::empty_like(xs);
  const long n = xs.numel();
  swish<<<std::min<long>((n + 255) / 256, 65535), 256>>>(x, ys.data_ptr<float>(), n);""",
            dropped_loop=("i += stride", "i = n"),
            wrong_stride=("gridDim.x * blockDim.x", "gridDim.x * blockDim.x * 2"),
        ),
        solution(
            "axpy",
            """__global__ void axpy(const float* x, const float* z, float* y, int n) {
  const int i = (blockIdx.x * blockDim.x + threadIdx.x) * 4;
  if (i + 4 <= n) {
    const float4 a = *(const float4*)(x + i), b = *(const float4*)(z + i);
    *(float4*)(y + i) = make_float4(2 * a.x + b.x, 2 * a.y + b.y, 2 * a.z + b.z, 2 * a.w + b.w);
  } else {
    for (int j = i; j < n; ++j) y[j] = 2 * x[j] + z[j];
  }
}""",
            """  auto ys = torch::empty_like(xs);
  const int n = xs.numel(), blocks = (n + 1023) / 1024;
  axpy<<<blocks, 256>>>(x, zs.data_ptr<float>(), ys.data_ptr<float>(), n);""",
            dropped_tail=("j < n; ++j", "j < i; ++j"),
            dropped_loop=("j < n; ++j", "j < n; j = n"),
            capped_grid=("<<<blocks", "<<<std::min(blocks, 4096)"),
            short_grid=("(n + 1023) / 1024", "std::max(1, n / 1024)"),
        ),
        solution(
            "softmax",
            """__global__ void softmax(const float* x, float* y, int cols) {
  x += (long)blockIdx.x * cols, y += (long)blockIdx.x * cols;
  __shared__ float mosts[1024], sums[1024], total[2];
  float most = -1e30f, sum = 0;
  for (int c = threadIdx.x; c < cols; c += 1024) {
    const float next = fmaxf(most, x[c]);
    sum = sum * expf(most - next) + expf(x[c] - next);
    most = next;
  }
  mosts[threadIdx.x] = most, sums[threadIdx.x] = sum;
  __syncthreads();  // stored
  if (threadIdx.x == 0) {
    for (int t = 0; t < 1024; ++t) most = fmaxf(most, mosts[t]);
    sum = 0;
    for (int t = 0; t < 1024; ++t) sum += sums[t] * expf(mosts[t] - most);
    total[0] = most, total[1] = sum;
  }
  __syncthreads();  // combined
  for (int i = threadIdx.x; i < cols; i += 1024) y[i] = expf(x[i] - total[0]) / total[1];
}""",
            """  auto ys = torch::empty_like(xs);
  const int rows = xs.size(0);
  softmax<<<rows, 1024>>>(x, ys.data_ptr<float>(), xs.size(1));""",
            missing_rescale=("sum * expf(most - next)", "sum"),
            dropped_loop=("c += 1024", "c = cols"),
            dropped_store_loop=("i += 1024", "i = cols"),
            missing_barrier=("__syncthreads();  // combined", ""),
            capped_grid=("<<<rows", "<<<std::min(rows, 1024)"),
        ),
        solution(
            "rms_norm",
            BLOCK_SUM
            + """__global__ void rms(const float* x, const float* w, float* y, int cols) {
  x += (long)blockIdx.x * cols, y += (long)blockIdx.x * cols;
  float sum = 0;
  for (int c = threadIdx.x * 4; c < cols; c += 1024)
    for (int j = c; j < min(c + 4, cols); ++j) sum += x[j] * x[j];
  const float scale = rsqrtf(sum_of_block(sum) / cols + 1e-6f);
  for (int i = threadIdx.x; i < cols; i += 256) y[i] = x[i] * scale * w[i];
}""",
            """  auto ys = torch::empty_like(xs);
  const int rows = xs.size(0);
  rms<<<rows, 256>>>(x, zs.data_ptr<float>(), ys.data_ptr<float>(), xs.size(1));""",
            dropped_loop=("c += 1024", "c = cols"),
            missing_epsilon=(" + 1e-6f", ""),
            missing_barrier=("__syncthreads();  // added", ""),
            capped_grid=("<<<rows", "<<<std::min(rows, 4096)"),
        ),
        solution(
            "product",
            TILES,
            LAUNCH_TILES,
            dropped_tail=("t < (k + 15) / 16", "t < k / 16"),
            missing_barrier=("__syncthreads();  // used", ""),
            wrong_stride=("a[row * k +", "a[row * min(k, n) +"),
            capped_grid=("grid((n + 15) / 16", "grid(std::min((n + 15) / 16, 128)"),
        ),
        solution(
            "square_product",
            TILES,
            LAUNCH_TILES,
            dropped_loop=("t < (k + 15) / 16", "t < min((k + 15) / 16, 64)"),
            missing_barrier=("__syncthreads();  // loaded", ""),
            capped_grid=("grid((n + 15) / 16", "grid(std::min((n + 15) / 16, 32)"),
        ),
        solution(
            "middle_sum",
            """__global__ void sums(const float* x, float* y, int rows, int cols) {
  const int c = blockIdx.x * 256 + threadIdx.x;
  if (c >= cols) return;
  x += (long)blockIdx.y * rows * cols;
  float sum = 0;
  for (int first = 0; first < rows; first += 512)
    for (int r = first; r < min(rows, first + 512); ++r) sum += x[(long)r * cols + c];
  y[blockIdx.y * cols + c] = sum;
}""",
            """  const int batch = xs.size(0), rows = xs.size(1), cols = xs.size(2);
  auto ys = torch::empty({batch, cols}, xs.options());
  sums<<<dim3((cols + 255) / 256, batch), 256>>>(x, ys.data_ptr<float>(), rows, cols);""",
            dropped_loop=("first += 512", "first = rows"),
            dropped_tail=("(cols + 255) / 256", "std::max(1, cols / 256)"),
            capped_grid=("256, batch)", "256, std::min(batch, 64))"),
            wrong_stride=("blockIdx.y * rows * cols", "blockIdx.y * min(rows, cols) * cols"),
        ),
        solution(
            "transpose",
            """__global__ void flip(const float* x, float* y, int rows, int cols) {
  __shared__ float tile[32][33];
  const int r = blockIdx.y * 32, c = blockIdx.x * 32, tx = threadIdx.x;
  for (int j = threadIdx.y; j < 32; j += 8)
    if (r + j < rows && c + tx < cols) tile[j][tx] = x[(r + j) * cols + c + tx];
  __syncthreads();
  for (int j = threadIdx.y; j < 32; j += 8)
    if (c + j < cols && r + tx < rows) y[(c + j) * rows + r + tx] = tile[tx][j] + 1;
}""",
            """  const int rows = xs.size(0), cols = xs.size(1);
  auto ys = torch::empty({cols, rows}, xs.options());
  const dim3 grid((cols + 31) / 32, (rows + 31) / 32);
  flip<<<grid, dim3(32, 8)>>>(x, ys.data_ptr<float>(), rows, cols);""",
            missing_barrier=("__syncthreads();", ""),
            dropped_tail=("(cols + 31) / 32", "std::max(1, cols / 32)"),
            wrong_stride=("x[(r + j) * cols", "x[(r + j) * min(rows, cols)"),
        ),
        solution(
            "dot",
            BLOCK_SUM
            + """__global__ void partial(const float* x, const float* z, float* parts, int n) {
  float sum = 0;
  for (int i = blockIdx.x * 256 + threadIdx.x; i < n; i += gridDim.x * 256) sum += x[i] * z[i];
  sum = sum_of_block(sum);
  if (threadIdx.x == 0) parts[blockIdx.x] = sum;
}
__global__ void finish(const float* parts, float* y, int count) {
  float sum = 0;
  for (int p = threadIdx.x; p < count; p += 256) sum += parts[p];
  sum = sum_of_block(sum);
  if (threadIdx.x == 0) *y = sum;
}""",
            """  const int n = xs.numel(), blocks = std::min((n + 255) / 256, 2048);
  auto parts = torch::empty({blocks}, xs.options()), ys = torch::empty({}, xs.options());
  partial<<<blocks, 256>>>(x, zs.data_ptr<float>(), parts.data_ptr<float>(), n);
  finish<<<1, 256>>>(parts.data_ptr<float>(), ys.data_ptr<float>(), blocks);""",
            dropped_loop=("i += gridDim.x * 256", "i = n"),
            dropped_second_loop=("p += 256", "p = count"),
            missing_barrier=("__syncthreads();  // stored", ""),
        ),
        solution(
            "channel_bias",
            """__global__ void bias(const float* x, const float* w, float* y, int channels, int n) {
  const long plane = (long)blockIdx.y * n;
  for (int i = blockIdx.x * 256 + threadIdx.x; i < n; i += gridDim.x * 256)
    y[plane + i] = fmaxf(x[plane + i] + w[blockIdx.y % channels], 0);
}""",
            """  auto ys = torch::empty_like(xs);
  const int planes = xs.size(0) * xs.size(1), n = xs.size(2) * xs.size(3);
  const dim3 grid(std::min((n + 255) / 256, 32), planes);
  bias<<<grid, 256>>>(x, zs.data_ptr<float>(), ys.data_ptr<float>(), xs.size(1), n);""",
            dropped_loop=("i += gridDim.x * 256", "i = n"),
            capped_grid=("32), planes)", "32), std::min(planes, 4096))"),
            wrong_stride=("% channels", "% min(channels, 32)"),
        ),
        solution(
            "running_sum",
            """__global__ void scan(const float* x, float* y, int rows, int cols) {
  const long row = blockIdx.x * 64 + threadIdx.x;
  if (row >= rows) return;
  float carry = 0;
  for (int first = 0; first < cols; first += 1024) {
    float sum = 0;
    for (int c = first; c < min(cols, first + 1024); ++c)
      y[row * cols + c] = carry + (sum += x[row * cols + c]);
    carry += sum;
  }
}""",
            """  auto ys = torch::empty_like(xs);
  const int rows = xs.size(0), blocks = (rows + 63) / 64;
  scan<<<blocks, 64>>>(x, ys.data_ptr<float>(), rows, xs.size(1));""",
            dropped_carry=("carry += sum", "carry = sum"),
            dropped_tail=("first < cols;", "first == 0 || first + 1024 <= cols;"),
            capped_grid=("<<<blocks", "<<<std::min(blocks, 256)"),
        ),
    ]
)
