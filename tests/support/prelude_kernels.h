// Kernels that use every function of the prelude, each with what plain C++ makes of the same input:
// for all devices. The input is small whole numbers, so that any order of additions is exact.
#pragma once

#include <algorithm>
#include <cmath>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace warpsmith {

struct PreludeKernel {
  std::string name;
  std::string code;  // has `__global__ void k(const float* x, float* y)`, for one block
  unsigned threads = 32;
  std::vector<float> expected;  // what y holds, all of it
  bool needs_gpu = false;
};

// As a candidate, with its plan.
inline std::string CandidateOf(const PreludeKernel& kernel) {
  return "/* warpsmith\nlaunches:\n  - {kernel: k, grid: 1, block: " +
         std::to_string(kernel.threads) + ", args: \"x, y\"}\n*/" + kernel.code;
}

using PreludeValues = std::vector<float>;

inline PreludeValues PreludeInput() {
  PreludeValues x(24'576);
  unsigned state = 1;
  for (float& value : x) {
    state = state * 1'103'515'245 + 12'345;
    value = static_cast<float>(static_cast<int>((state >> 16) % 7) - 3);
  }
  return x;
}

// initial + A * B, where A is m x k at the input's start, and B, k x n, behind it; all by rows.
inline PreludeValues PreludeProduct(size_t m, size_t n, size_t k, float initial) {
  const PreludeValues x = PreludeInput();
  PreludeValues y(m * n, initial);
  for (size_t row = 0; row < m; ++row)
    for (size_t column = 0; column < n; ++column)
      for (size_t i = 0; i < k; ++i)
        y[row * n + column] += x[row * k + i] * x[m * k + i * n + column];
  return y;
}

inline std::string WithWords(std::string text,
                             const std::vector<std::pair<std::string, std::string>>& words) {
  for (const auto& [from, to] : words)
    for (size_t at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
      text.replace(at, from.size(), to);
  return text;
}

// ---- plain ones, of every device

inline PreludeKernel BlockReductions(unsigned threads) {
  const PreludeValues x = PreludeInput();
  const auto begin = x.begin(), end = begin + threads;
  float sum = 0, squares = 0;
  for (auto at = begin; at != end; ++at) sum += *at, squares += *at * *at;
  PreludeValues y;
  for (unsigned i = 0; i < threads; ++i)
    y.insert(y.end(), {sum, *std::max_element(begin, end), *std::min_element(begin, end), squares});
  return {"block reductions of " + std::to_string(threads), R"(
__global__ void k(const float* x, float* y) {
  const int i = thread_rank();
  y[4 * i] = block_reduce_sum(x[i]);
  y[4 * i + 1] = block_reduce_max(x[i]);
  y[4 * i + 2] = block_reduce_min(x[i]);
  y[4 * i + 3] = to_float(block_reduce(int(x[i] * x[i]), [](int a, int b) { return a + b; }));
})",
          threads, y};
}

inline PreludeKernel WarpReductions() {
  const PreludeValues x = PreludeInput();
  PreludeValues y;
  for (size_t i = 0; i < 64; ++i) {
    const auto warp = x.begin() + static_cast<std::ptrdiff_t>(i / 32 * 32);
    const auto four = x.begin() + static_cast<std::ptrdiff_t>(i / 4 * 4);
    float sum = 0, product = 1;
    std::for_each(warp, warp + 32, [&](float value) { sum += value; });
    std::for_each(four, four + 4, [&](float value) { product *= value; });
    y.insert(y.end(),
             {sum, *std::max_element(four, four + 4), *std::min_element(warp, warp + 32), product});
  }
  return {"warp reductions", R"(
__global__ void k(const float* x, float* y) {
  const int i = warp_id() * 32 + lane_id();
  y[4 * i] = warp_reduce_sum(x[i]);
  y[4 * i + 1] = warp_reduce_max<4>(x[i]);
  y[4 * i + 2] = warp_reduce_min(x[i]);
  y[4 * i + 3] = warp_reduce<4>(x[i], [](float a, float b) { return a * b; });
})",
          64, y};
}

inline PreludeKernel LoadsAndStores() {
  PreludeValues y = PreludeInput();
  y.resize(64 * 7);
  return {"loads and stores of 4, 8 and 16 bytes", R"(
struct Pair { float a, b; };
__global__ void k(const float* x, float* y) {
  const int i = thread_rank();
  store_vec(y + i, load_vec(x + i));
  const Pair* pairs = reinterpret_cast<const Pair*>(x + 64);
  store_cs(reinterpret_cast<Pair*>(y + 64) + i, load_vec<1>(pairs + i));
  if (i < 32) {
    store_cg(y + 192 + 4 * i, load_nc<4>(x + 192 + 4 * i));
    store_vec(reinterpret_cast<Pair*>(y + 320) + 2 * i, load_cs<2>(pairs + 128 + 2 * i));
  }
})",
          64, y};
}

inline PreludeKernel AsyncCopies() {
  PreludeValues y = PreludeInput();
  y.resize(64 * 7);
  std::fill(y.begin() + 3 * 64, y.begin() + 3 * 64 + 8, 0.0f);
  return {"asynchronous copies", R"(
__global__ void k(const float* x, float* y) {
  __shared__ __align__(16) float tile[64 * 7];
  const int i = thread_rank();
  copy_async(tile + i, x + i);
  copy_async<2>(tile + 64 + 2 * i, x + 64 + 2 * i);
  copy_async_commit();
  copy_async<4>(tile + 192 + 4 * i, x + 192 + 4 * i, i >= 2);
  copy_async_commit();
  copy_async_wait<1>();
  __syncthreads();
  for (int part = 0; part < 3; ++part) y[64 * part + i] = tile[64 * part + i];
  copy_async_wait();
  __syncthreads();
  for (int part = 3; part < 7; ++part) y[64 * part + i] = tile[64 * part + i];
})",
          64, y};
}

// The results are rounded to hundredths, at which all devices agree.
inline PreludeKernel FastFunctions() {
  PreludeValues x = PreludeInput();
  x.resize(32);
  PreludeValues y;
  for (const float value : x)
    for (const float result : {std::expm1(value), std::log1p(std::abs(value)), std::erf(value)})
      y.push_back(std::rint(100 * result));
  return {"fast functions", R"(
__global__ void k(const float* x, float* y) {
  const int i = thread_rank();
  y[3 * i] = rintf(100 * fast_expm1(x[i]));
  y[3 * i + 1] = rintf(100 * fast_log1p(fabsf(x[i])));
  y[3 * i + 2] = rintf(100 * fast_erf(x[i]));
})",
          32, y};
}

inline PreludeKernel Limits() {
  const float infinity = std::numeric_limits<float>::infinity();
  return {"limits of every type",
          R"(
template <typename T> __device__ void tell(float* y) {
  using limits = std::numeric_limits<T>;
  y[0] = to_float(limits::infinity());
  y[1] = to_float(limits::lowest());
  y[2] = to_float(limits::min());
  y[3] = to_float(limits::epsilon());
  y[4] = isnan(to_float(limits::quiet_NaN()));
}
__global__ void k(const float* x, float* y) {
  if (thread_rank() != 0) return;
  tell<__half>(y);
  tell<__nv_bfloat16>(y + 5);
  tell<float>(y + 10);
  y[15] = -INFINITY;
})",
          32,
          {infinity, -65504.0f, 0x1p-14f, 0x1p-10f, 1,                              //
           infinity, -0x1.fep127f, 0x1p-126f, 0x1p-7f, 1,                           //
           infinity, std::numeric_limits<float>::lowest(), 0x1p-126f, 0x1p-23f, 1,  //
           -infinity}};
}

// ---- those of a GPU

inline PreludeKernel BulkCopies() {
  PreludeValues y = PreludeInput();
  y.resize(4096);
  for (float& value : y) value *= 2;
  return {"bulk copies, two buffers in turn", R"(
#include <warpsmith/bulk.cuh>
__global__ void k(const float* x, float* y) {
  __shared__ __align__(128) float rows[2][512];
  __shared__ uint64_t full[2];
  const int i = thread_rank();
  const auto fetch = [&](int row) {
    mbarrier_arrive_expect_tx(&full[row % 2], sizeof(rows[0]));
    bulk_load(rows[row % 2], x + 512 * row, sizeof(rows[0]), &full[row % 2]);
  };
  if (i == 0)
    for (uint64_t& barrier : full) mbarrier_init(&barrier, 2);
  __syncthreads();
  if (i == 0) fetch(0);
  for (int row = 0; row < 8; ++row) {
    if (i == 0 && row < 7) {
      bulk_wait_read();  // the row that lay there has been stored
      fetch(row + 1);
    }
    if (i == 1) mbarrier_arrive(&full[row % 2]);
    mbarrier_wait(&full[row % 2], row / 2 % 2);
    for (int j = i; j < 512; j += thread_count()) rows[row % 2][j] *= 2;
    fence_async();
    __syncthreads();
    if (i == 0) {
      bulk_store(y + 512 * row, rows[row % 2], sizeof(rows[0]));
      bulk_commit();
    }
  }
  if (i == 0) bulk_wait();
})",
          128, y, true};
}

inline PreludeKernel HalfProduct(const std::string& type, const std::string& function) {
  return {function,
          WithWords(R"(
#include <warpsmith/mma.cuh>
__global__ void k(const float* x, float* y) {
  __shared__ __align__(16) TYPE a[16][16], b[16][8];
  const int lane = lane_id();
  for (int i = lane; i < 256; i += 32) a[i / 16][i % 16] = from_float<TYPE>(x[i]);
  for (int i = lane; i < 128; i += 32) b[i / 8][i % 8] = from_float<TYPE>(x[256 + i]);
  __syncwarp();
  unsigned left[4], right[2];
  float d[4] = {1, 1, 1, 1};
  ldmatrix(left, &a[lane % 16][lane / 16 * 8]);
  ldmatrix_trans(right, &b[lane % 16][0]);
  MMA(d, left, right);
  for (int i = 0; i < 4; ++i) y[(lane / 4 + i / 2 * 8) * 8 + lane % 4 * 2 + i % 2] = d[i];
})",
                    {{"TYPE", type}, {"MMA", function}}),
          32, PreludeProduct(16, 8, 16, 1), true};
}

inline PreludeKernel Tf32Product() {
  return {"mma_m16n8k8_tf32", R"(
#include <warpsmith/mma.cuh>
__global__ void k(const float* x, float* y) {
  const int row = lane_id() / 4, column = lane_id() % 4;
  const float* b = x + 128;
  unsigned left[4], right[2];
  for (int i = 0; i < 4; ++i) left[i] = to_tf32(x[(row + i % 2 * 8) * 8 + column + i / 2 * 4]);
  for (int i = 0; i < 2; ++i) right[i] = to_tf32(b[(column + i * 4) * 8 + row]);
  float d[4] = {1, 1, 1, 1};
  mma_m16n8k8_tf32(d, left, right);
  for (int i = 0; i < 4; ++i) y[(row + i / 2 * 8) * 8 + column * 2 + i % 2] = d[i];
})",
          32, PreludeProduct(16, 8, 8, 1), true};
}

inline PreludeKernel ByteProduct() {
  return {"mma_m16n8k32_s8", R"(
#include <warpsmith/mma.cuh>
__device__ unsigned four(const float* from, int step) {
  unsigned word = 0;
  for (int i = 0; i < 4; ++i) word |= (int(from[i * step]) & 255u) << (8 * i);
  return word;
}
__global__ void k(const float* x, float* y) {
  const int row = lane_id() / 4, column = lane_id() % 4;
  const float* b = x + 512;
  unsigned left[4], right[2];
  for (int i = 0; i < 4; ++i)
    left[i] = four(x + (row + i % 2 * 8) * 32 + column * 4 + i / 2 * 16, 1);
  for (int i = 0; i < 2; ++i) right[i] = four(b + (column * 4 + i * 16) * 8 + row, 8);
  int d[4] = {1, 1, 1, 1};
  mma_m16n8k32_s8(d, left, right);
  for (int i = 0; i < 4; ++i) y[(row + i / 2 * 8) * 8 + column * 2 + i % 2] = d[i];
})",
          32, PreludeProduct(16, 8, 32, 1), true};
}

// How b lies in shared memory: b[column][k] in blocks, b[k][column] in blocks, or rows of 128 bytes
// with a swizzle.
enum class WgmmaLayout { kPlain, kTransposed, kSwizzled };

inline PreludeKernel WarpgroupProduct(int n, const std::string& type, const std::string& function,
                                      WgmmaLayout layout = WgmmaLayout::kPlain) {
  std::string fill_b = "b[(i / N / 8 * N + i % N) * 8 + i / N % 8]", products = R"(
  for (int step = 0; step < K / 16; ++step)
    WGMMA(d, wgmma_descriptor(a + step * 1024, 1024, 128),
          wgmma_descriptor(b + step * 16 * N, 16 * N, 128));)";
  std::string fill_a = "a[(i % K / 8 * 64 + i / K) * 8 + i % 8]";
  if (layout == WgmmaLayout::kTransposed) {
    fill_b = "b[((i / N / 8 * (N / 8) + i % N / 8) * 8 + i / N % 8) * 8 + i % 8]";
    products = WithWords(products, {{"WGMMA(", "WGMMA<0, 1>("}});
  } else if (layout == WgmmaLayout::kSwizzled) {
    fill_a = "a[i / K * 64 + (i % K / 8 ^ i / K % 8) * 8 + i % 8]";
    fill_b = "b[i % N * 64 + (i / N / 8 ^ i % N % 8) * 8 + i / N % 8]";
    products = R"(
  for (int step = 0; step < K / 16; ++step)
    WGMMA(d, wgmma_descriptor(a + step * 16, 0, 1024, 128),
          wgmma_descriptor(b + step * 16, 0, 1024, 128));)";
  }
  const char* names[] = {"", " transposed", " swizzled"};
  return {function + " " + std::to_string(n) + names[static_cast<int>(layout)],
          WithWords(R"(
#include <warpsmith/bulk.cuh>
#include <warpsmith/mma.cuh>
constexpr int N = COLUMNS, K = 64;
__global__ void k(const float* x, float* y) {
  __shared__ __align__(1024) TYPE a[64 * K], b[K * N];
  for (int i = thread_rank(); i < 64 * K; i += 128) FILL_A = from_float<TYPE>(x[i]);
  for (int i = thread_rank(); i < K * N; i += 128) FILL_B = from_float<TYPE>(x[64 * K + i]);
  fence_async();
  __syncthreads();
  float d[N / 2];
  for (float& value : d) value = 1;
  wgmma_fence();PRODUCTS
  wgmma_commit();
  wgmma_wait();
  for (int i = 0; i < N / 2; ++i) {
    const int row = warp_id() * 16 + lane_id() / 4 + i / 2 % 2 * 8;
    y[row * N + i / 4 * 8 + lane_id() % 4 * 2 + i % 2] = d[i];
  }
})",
                    {{"PRODUCTS", products},
                     {"FILL_A", fill_a},
                     {"FILL_B", fill_b},
                     {"COLUMNS", std::to_string(n)},
                     {"TYPE", type},
                     {"WGMMA", function}}),
          128, PreludeProduct(64, static_cast<size_t>(n), 64, 1), true};
}

inline std::vector<PreludeKernel> PreludeKernels() {
  std::vector<PreludeKernel> all = {WarpReductions(),
                                    LoadsAndStores(),
                                    AsyncCopies(),
                                    FastFunctions(),
                                    Limits(),
                                    BulkCopies(),
                                    Tf32Product(),
                                    ByteProduct(),
                                    HalfProduct("__half", "mma_m16n8k16_f16"),
                                    HalfProduct("__nv_bfloat16", "mma_m16n8k16_bf16")};
  for (const unsigned threads : {1u, 31u, 32u, 33u, 77u, 256u, 1000u, 1024u})
    all.push_back(BlockReductions(threads));
  for (const int n : {8, 16, 32, 64, 96, 128, 192, 256})
    all.push_back(WarpgroupProduct(n, "__half", "wgmma_m64nNk16_f16"));
  for (const auto layout : {WgmmaLayout::kPlain, WgmmaLayout::kTransposed, WgmmaLayout::kSwizzled})
    all.push_back(WarpgroupProduct(64, "__nv_bfloat16", "wgmma_m64nNk16_bf16", layout));
  return all;
}

}  // namespace warpsmith
