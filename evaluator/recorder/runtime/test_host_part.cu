// A host part as the compiler writes it, for runtime_test.cc. The dimension `scenario` selects what
// it does. A comment "@name" marks a line that the test expects in a message or a step.
#include <cooperative_groups.h>
#include <cub/cub.cuh>
#include <cublas_v2.h>
#include <cuda.h>
#include <cuda_fp8.h>
#include <math_constants.h>
#include <sys/time.h>

#include <chrono>
#include <iostream>
#include <stdexcept>
#include <vector>

static_assert(sizeof(float3) == 12 && alignof(float4) == 16 && alignof(double4) == 16);
static_assert(alignof(char2) == 2 && alignof(short4) == 8 && alignof(double4_32a) == 32);
static_assert(sizeof(half2) == 4 && alignof(nv_bfloat162) == 4 && sizeof(__nv_fp8x4_e4m3) == 4);
static_assert(sizeof(CUtensorMap) == 128 && min(-1, 2) == -1 && max(1u, 2) == 2);

struct Pair {
  float* data;
  int count;
};
__constant__ float table[4];
WARPSMITH_VARIABLE(table);

namespace ns {
template <typename T, int kWidth>
__global__ void scale(const T* x, T* y, long n) { WARPSMITH_KERNEL_BODY(x, y, n); }
}  // namespace ns
namespace {
__global__ void by_value(Pair pair, half factor) { WARPSMITH_KERNEL_BODY(pair, factor); }
}  // namespace
extern "C" __global__ void empty() { WARPSMITH_KERNEL_BODY(); }
__global__ void tma(const __grid_constant__ CUtensorMap map) { WARPSMITH_KERNEL_BODY(map); }
__global__ void with_shape(const size_t* shape) { WARPSMITH_KERNEL_BODY(shape); }

static int SmCount() {
  int count = 0;
  cudaDeviceGetAttribute(&count, cudaDevAttrMultiProcessorCount, 0);
  return count;
}
static const int kSmCount = SmCount();

static int Recurse(int depth) { return Recurse(depth + 1) + 1; }  // @recursion

static void Launches(const float* x, float* y) {
  cudaStream_t stream;
  cudaStreamCreateWithFlags(&stream, cudaStreamNonBlocking);
  (WARPSMITH_LAUNCH(dim3(kSmCount, 2), 64, 16, stream) ns::scale<float, 4>(x, y + 1, 7));  // @launch
  Pair pair;
  memset(&pair, 0xff, sizeof pair);
  pair.data = y;
  pair.count = 3;
  (WARPSMITH_LAUNCH(1, 1) by_value(pair, 1.5f));
  auto* kernel = ns::scale<float, 8>;
  cudaFuncSetAttribute(kernel, cudaFuncAttributeMaxDynamicSharedMemorySize, 100000);
  cudaFuncSetAttribute(kernel, cudaFuncAttributePreferredSharedMemoryCarveout, 100);
  int blocks = 0;
  cudaOccupancyMaxActiveBlocksPerMultiprocessor(&blocks, kernel, 256, 100000);
  long n = 9;
  void* arguments[] = {&x, &y, &n};
  cudaLaunchCooperativeKernel((void*)kernel, blocks * kSmCount, 256, arguments, 100000);
  cudaLaunchAttribute cluster{cudaLaunchAttributeClusterDimension};
  cluster.val.clusterDim = {2, 1, 1};
  int grid = 0, block = 0;
  cudaOccupancyMaxPotentialBlockSize(&grid, &block, empty);
  const cudaLaunchConfig_t configuration{dim3(grid), dim3(block), 0, nullptr, &cluster, 1};
  cudaLaunchKernelEx(&configuration, empty);
  (WARPSMITH_LAUNCH(0, 1) empty());
  assert(cudaPeekAtLastError() == cudaErrorInvalidConfiguration);
  assert(cudaGetLastError() != cudaSuccess && cudaGetLastError() == cudaSuccess);
}

static void Transfers(const float* x, float* y, const size_t* shape) {
  float* scratch;
  size_t pitch;
  cudaMallocPitch(&scratch, &pitch, 40, 3);  // @allocation
  cudaMemset2D(scratch, pitch, 0x1ff, 40, 3);
  cudaMemcpyAsync(y, x, 8, cudaMemcpyDeviceToDevice);
  const unsigned char rows[2][3] = {{1, 2, 3}, {4, 5, 6}};
  cudaMemcpy2D(scratch, pitch, rows, 3, 2, 2, cudaMemcpyHostToDevice);
  cudaMemcpyToSymbol(table, x, 8, 4);
  size_t size = 0;
  cudaMemcpy(&size, shape, sizeof size, cudaMemcpyDeviceToHost);
  (WARPSMITH_LAUNCH(size, shape[0]) with_shape(shape));
  assert(cudaFree(scratch) == cudaSuccess && cudaFree(y) == cudaErrorInvalidValue);
}

static void TensorMap(float* y) {
  void* function = nullptr;
  cudaGetDriverEntryPoint("cuTensorMapEncodeTiled", &function, cudaEnableDefault);
  const auto encode = [&](cuuint64_t stride, CUtensorMap* map) {
    const cuuint64_t shape[] = {8, 2};
    const cuuint32_t box[] = {4, 2}, steps[] = {1, 1};
    return ((PFN_cuTensorMapEncodeTiled)function)(
        map, CU_TENSOR_MAP_DATA_TYPE_FLOAT32, 2, y, shape, &stride, box, steps,
        CU_TENSOR_MAP_INTERLEAVE_NONE, CU_TENSOR_MAP_SWIZZLE_128B,
        CU_TENSOR_MAP_L2_PROMOTION_NONE, CU_TENSOR_MAP_FLOAT_OOB_FILL_NONE);
  };
  CUtensorMap map;
  assert(encode(33, &map) == CUDA_ERROR_INVALID_VALUE && encode(32, &map) == CUDA_SUCCESS);
  (WARPSMITH_LAUNCH(1, 1) tma(map));
}

static void MatrixProducts(const float* x, float* y) {
  cublasHandle_t handle;
  cublasCreate(&handle);
  const float one = 1, zero = 0, half = 0.5;
  cublasGemmEx(handle, CUBLAS_OP_T, CUBLAS_OP_N, 2, 3, 4, &one, x, CUDA_R_32F, 5, x, CUDA_R_32F, 4,
               &zero, y, CUDA_R_32F, 2, CUDA_R_32F, CUBLAS_GEMM_DEFAULT);
  cublasSgemmStridedBatched(handle, CUBLAS_OP_N, CUBLAS_OP_N, 1, 1, 1, &half, x, 1, 1, x, 1, 0, &one,
                            y, 1, 1, 6);
}

static void Clocks() {
  timeval time;
  gettimeofday(&time, nullptr);
  const auto start = std::chrono::steady_clock::now();
  cudaEvent_t event;
  cudaEventCreate(&event);
  float ms = 0;
  cudaEventElapsedTime(&ms, event, event);
  printf("%ld %ld %g ", time.tv_usec, clock(), ms);
  std::ios::sync_with_stdio(false);
  std::cout << (std::chrono::steady_clock::now() - start).count() << " " << tgamma(ms + 3);
}

// Every finite number must survive a round trip, and every midpoint must round to the even side.
template <typename T, typename Raw>
static void CheckRounding(unsigned short infinity) {
  for (unsigned short bits = 0; bits < infinity; ++bits) {
    const double value = float(T(Raw{bits}));
    const double next = bits + 1 == infinity ? 2 * value - float(T(Raw{(unsigned short)(bits - 1)}))
                                             : float(T(Raw{(unsigned short)(bits + 1)}));
    assert(T(value).__x == bits && T(-value).__x == (bits | 0x8000));
    assert(T((value + next) / 2).__x == bits + bits % 2);
  }
  assert(T(1e300).__x == infinity && float(T(Raw{infinity})) == CUDART_INF_F && isnan(float(T(NAN))));
}

int main() { return 1; }

void solve(const float* x, float* y, const size_t* shape, int scenario, cudaStream_t) {
  float value = 0;
  void* pointer = nullptr;
  switch (scenario) {
    case 0: return Launches(x, y);
    case 1: return Transfers(x, y, shape);
    case 2: return TensorMap(y);
    case 3: return MatrixProducts(x, y);
    case 4: return Clocks();
    case 5:
      CheckRounding<half, __half_raw>(0x7c00);
      CheckRounding<nv_bfloat16, __nv_bfloat16_raw>(0x7f80);
      return (void)printf("%x %x", half(1.0f).__x, nv_bfloat16(1.0f).__x);
    case 6:
      for (int i = 0; i < 100000; ++i) fprintf(stderr, "%d\xff\n", i);
      return;
    case 10: value = x[1]; break;  // @read
    case 11: (void)std::vector<float>(x, x + 16); break;  // @read_in_library
    case 12: cudaMemcpy(&value, y, 4, cudaMemcpyDeviceToHost); break;  // @download
    case 13: cudaMallocManaged(&pointer, 4); *(int*)pointer = 1; break;  // @managed
    case 14: cudaMemcpyFromSymbol(&value, table, 4); break;  // @symbol
    case 15: for (;;) (WARPSMITH_LAUNCH(1, 1) empty());  // @endless_launches
    case 16: for (;;) cudaMalloc(&pointer, 1);  // @endless_allocations
    case 17: cudaMemcpy(y, calloc(1, 2 << 20), 2 << 20, cudaMemcpyDefault); break;  // @large_upload
    case 18: cudaMalloc(&pointer, -1); break;  // @large_allocation
    case 20: if (cudaSetDevice(1)) puts("no device"), exit(3); break;  // @exit
    case 21: assert(scenario == 0); break;  // @assert
    case 22: throw std::runtime_error("bad size");  // @throw
    case 23: value = *(float*)pointer; break;  // @null
    case 24: value = scenario / (scenario - 24); break;  // @division
    case 25: Recurse(0); break;
    case 26: (WARPSMITH_LAUNCH(1, 1, 50000) empty()); break;  // @shared
    case 27: cudaMemcpyToSymbol(table, x, 20); break;  // @overflow
  }
}

#line 1 "<entry>"
WARPSMITH_ENTRY(solve, "x,y,shape,scenario,")
