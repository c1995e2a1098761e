#include "devices/cuda/nvrtc_compiler.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "devices/cuda/cubin.h"
#include "devices/cuda/nvrtc_log.h"

namespace warpsmith {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using enum ParameterType;

CompileReply Compile(const std::string& text, const std::string& architecture = "sm_90a") {
  NvrtcCompiler compiler;
  return compiler.Compile(
      {.id = 7, .text = text, .device_kind = DeviceKind::kCuda, .architecture = architecture});
}

std::string CandidateText(const std::string& code, const std::string& kernel = "k",
                          const std::string& args = "x, y") {
  return fmt::format(
      "/* warpsmith\nlaunches:\n  - kernel: {}\n    grid: 1\n    block: 32\n    args: {}\n*/\n{}\n",
      kernel, args, code);
}

// The outcome's one line; fails the test when it compiled.
std::string Failure(const CompileReply& reply) {
  const auto* outcome = std::get_if<Outcome>(&reply.result);
  if (outcome == nullptr) return "compiled";
  if (const auto* error = std::get_if<CompileError>(outcome)) return "compile_error: " + error->log;
  return std::string(OutcomeName(*outcome)) + ": " + Describe(*outcome);
}

CompiledCandidate Compiled(const CompileReply& reply) {
  const auto* compiled = std::get_if<CompiledCandidate>(&reply.result);
  EXPECT_NE(compiled, nullptr) << Failure(reply);
  return compiled == nullptr ? CompiledCandidate{} : *compiled;
}

TEST(NvrtcCompiler, ArchitecturesThatNvrtcLacksAreNobodysFault) {
  for (const char* architecture : {"sm_21", "sm_70", "native", "sm_999", "", "sm_90a -I/etc"})
    EXPECT_THAT(
        Failure(Compile(CandidateText("__global__ void k(float* x, float* y) {}"), architecture)),
        AllOf(HasSubstr("infrastructure"), HasSubstr("unsupported_architecture"),
              HasSubstr("sm_90")))
        << architecture;
}

TEST(NvrtcCompiler, HostCodeIsRejectedWithItsLine) {
  for (const char* code : {"__global__ void k(float* x, float* y) {}\nint main() { return 0; }",
                           "__global__ void k(float* x, float* y) {}\nvoid helper() {}",
                           "__global__ void k(float* x, float* y) {}\nstruct S { ~S() {} }; S s;"})
    EXPECT_THAT(Failure(Compile(CandidateText(code))), HasSubstr("rejected")) << code;
  EXPECT_THAT(Failure(Compile(CandidateText(
                  "__global__ void k(float* x, float* y) {}\nint main() { return 0; }"))),
              HasSubstr("main (line 9)"));
}

TEST(NvrtcCompiler, DeviceSideLaunchesAreRejected) {
  EXPECT_THAT(
      Failure(Compile(CandidateText("__global__ void c() {}\n"
                                    "__global__ void k(float* x, float* y) { c<<<1, 1>>>(); }"))),
      HasSubstr("rejected"));
}

TEST(NvrtcCompiler, NoHostFileIsReadAndNoPathOfOursIsTold) {
  const std::string failure =
      Failure(Compile(CandidateText("#include \"/etc/passwd\"\n__global__ void k() {}")));
  EXPECT_THAT(failure, AllOf(HasSubstr("rejected"), Not(HasSubstr("root:"))));
  const std::string inside = Failure(
      Compile(CandidateText("#include <cuda_fp16.h>\n__global__ void k(float* x, float* y) { "
                            "__half h = __float2half(\"a\"); }")));
  EXPECT_THAT(inside, AllOf(HasSubstr("candidate.cu(9)"), Not(HasSubstr("site-packages")),
                            Not(HasSubstr("/include/"))));
}

TEST(NvrtcCompiler, ErrorsNameTheAuthorsLines) {
  EXPECT_THAT(Failure(Compile(CandidateText(
                  "\n__global__ void k(float* x, float* y) {\n  y[0] = undeclared_name;\n}"))),
              AllOf(HasSubstr("compile_error"), HasSubstr("candidate.cu(10)"),
                    HasSubstr("undeclared_name")));
}

TEST(NvrtcCompiler, AKernelThatThePlanNamesButTheTextLacksIsNamed) {
  EXPECT_THAT(Failure(Compile(CandidateText("__global__ void other(float* x, float* y) {}"))),
              "compile_error: launch plan: the source defines no kernel `k`; it defines other");
  EXPECT_THAT(Failure(Compile(CandidateText(
                  "template <int N> __global__ void k(float* x, float* y) { y[0] = N; }"))),
              "compile_error: launch plan: kernel `k` is a template; write its arguments, as k<8>");
  EXPECT_THAT(Failure(Compile(CandidateText("__global__ void k(float* x, float* y) {}\n"
                                            "__global__ void k(int* x, int* y) {}"))),
              AllOf(HasSubstr("`k` has 2 overloads"), Not(HasSubstr("warpsmith"))));
  EXPECT_THAT(Failure(Compile(CandidateText("__device__ void k(float* x, float* y) {}"))),
              HasSubstr("`k` is a __device__ function, not a kernel"));
}

TEST(NvrtcCompiler, WhatEveryAuthorExpectsIsThere) {
  const char* code = R"(#include <cfloat>
#include <cstdint>
#include <cmath>
#include <limits>
#include <type_traits>
#include <cassert>
#include <stdio.h>
#include <cuda_runtime.h>
__global__ void k(const float* x, float* y) {
  uint32_t a = 1; int64_t b = 2; uintptr_t p = (uintptr_t)x; uint c = 3; std::uint8_t d = 4;
  static_assert(std::is_same<decltype(std::exp(1.0f)), float>::value, "");
  static_assert(INT_MAX == std::numeric_limits<int>::max() && UINT32_MAX == 4294967295U, "");
  static_assert(INT64_MIN < 0 && std::is_same<decltype(INT64_MAX), int64_t>::value, "");
  std::array<float, 2> two{1.0f, FLT_EPSILON};
  std::swap(two[0], two[1]);
  const auto moved = std::move(two);
  float m = -INFINITY + moved[1];
  m = std::max(m, FLT_MAX) + (float)M_PI + std::numeric_limits<float>::infinity() + sqrtf(x[0]);
  m += std::sqrt(x[1]);
  assert(m > 0);
  if (isnan(m)) printf("%d\n", (int)(a + b + p + c + d));
  y[0] = std::min(m, warp_reduce_sum(m)) + ceil_div(7, 2) + block_reduce_max(x[2]);
})";
  EXPECT_EQ(Compiled(Compile(CandidateText(code))).kernels.size(), 1u);
}

// nvcc takes all of this: from the host's headers, or because it tells device code by itself.
TEST(NvrtcCompiler, TakesWhatNvccTakes) {
  const char* code = R"(#include <cublas_v2.h>
#include <string.h>
template <class T> requires(sizeof(T) == 4) __device__ T same(T a) { return a; }
__global__ void k(float* x, float* y) {
  const int n = x[0];
  const auto twice = [](auto a) { return 2 * a; };
  double sum = pow(x[0], 3.0) + pow(n, 2) + sqrt(n) + exp(n) + log(n) + tanh(n) + floor(n);
  sum += isless(x[0], x[1]) + fpclassify(x[2]) + std::lround(x[3]) + max(n, 0.5f) + min(n, 5ll);
  memmove(y + 1, y, strlen("four"));
  sum += __float2half(x[4]) * x[5] + 2 * __float2bfloat16(x[6]);
  y[0] = twice(sum) + same(twice(n)) + static_cast<float>(static_cast<__int128>(n) << 70 >> 69);
})";
  EXPECT_EQ(Compiled(Compile(CandidateText(code))).kernels.size(), 1u);
}

TEST(NvrtcCompiler, AnErrorOfTheTextsOwnIsACompileError) {
  for (const char* words : {"uses too much", "ptxas error: uses too much shared data"})
    EXPECT_THAT(
        Failure(Compile(CandidateText(fmt::format("#error {}\n__global__ void k() {{}}", words)))),
        HasSubstr("compile_error"));
}

TEST(NvrtcCompiler, ToolkitHeadersCompile) {
  for (const char* header : {"cuda_fp16.h", "cuda_bf16.h", "cuda_fp8.h", "mma.h", "cuda_pipeline.h",
                             "cooperative_groups.h", "cub/block/block_reduce.cuh", "cuda/std/array",
                             "cuda/std/utility", "cuda/std/limits", "cuda/std/type_traits"})
    EXPECT_EQ(Compiled(Compile(CandidateText(fmt::format(
                           "#include <{}>\n__global__ void k(float* x, float* y) {{}}", header))))
                  .kernels.size(),
              1u)
        << header;
}

TEST(NvrtcCompiler, CarriageReturnsAndAByteOrderMarkDoNoHarm) {
  std::string text =
      "\xEF\xBB\xBF" + CandidateText(
                           "#define ADD(a, b) \\\n  (a + b)\n"
                           "__global__ void k(float* x, float* y) { y[0] = ADD(x[0], 1); }");
  std::string windows;
  for (const char c : text) windows += c == '\n' ? "\r\n" : std::string(1, c);
  EXPECT_EQ(Compiled(Compile(windows)).kernels.size(), 1u);
}

TEST(NvrtcCompiler, ReportsFp8Parameters) {
  const auto compiled = Compiled(Compile(CandidateText(
      "#include <cuda_fp8.h>\n"
      "__global__ void k(const __nv_fp8_e4m3* x, __nv_fp8_e5m2* y, __nv_fp8_e4m3 s) {\n"
      "  y[0] = __nv_fp8_e5m2(float(x[0]) * float(s));\n}")));
  ASSERT_EQ(compiled.kernels.size(), 1u);
  EXPECT_THAT(compiled.kernels[0].parameters, ElementsAre(kPointer, kPointer, kFloat8E4m3fn));
  EXPECT_THAT(compiled.kernels[0].pointees, ElementsAre(kFloat8E4m3fn, kFloat8E5m2, kUnsupported));
}

TEST(NvrtcCompiler, TellsEachParametersType) {
  const auto compiled = Compiled(
      Compile(CandidateText("struct Pair { int a, b; };\n"
                            "__global__ void k(const float* __restrict__ x, const "
                            "__nv_bfloat16* y, bool a, char b, unsigned char c, short d,\n"
                            "  unsigned short e, const int f, unsigned g, int64_t h, size_t "
                            "i, float j, double k1, __half l,\n"
                            "  __nv_bfloat16 m, Pair n, void** o) {}")));
  ASSERT_EQ(compiled.kernels.size(), 1u);
  EXPECT_THAT(compiled.kernels[0].parameters,
              ElementsAre(kPointer, kPointer, kBool, kInt8, kUint8, kInt16, kUint16, kInt32,
                          kUint32, kInt64, kUint64, kFloat32, kFloat64, kFloat16, kBFloat16,
                          kUnsupported, kPointer));
  EXPECT_EQ(compiled.architecture, "sm_90a");
  const auto pointers = Compiled(Compile(CandidateText(
      "__global__ void k(const long long* a, const volatile double* b, __half* c, const void* d,\n"
      "  float4* e, float** f, int g, bool* h) {}")));
  ASSERT_EQ(pointers.kernels.size(), 1u);
  EXPECT_THAT(pointers.kernels[0].pointees,
              ElementsAre(kInt64, kFloat64, kFloat16, kUnsupported, kUnsupported, kUnsupported,
                          kUnsupported, kBool));
}

TEST(NvrtcCompiler, TemplatesAndKernelsWithoutParametersAreNamedByExpression) {
  const std::string text =
      "/* warpsmith\nlaunches:\n"
      "  - {kernel: \"scale<8, float>\", grid: 1, block: 32, args: \"x, y\"}\n"
      "  - {kernel: tools::reset, grid: 1, block: 32, args: x}\n"
      "  - {kernel: \"scale<8, float>\", grid: 2, block: 32, args: \"x, y\"}\n*/\n"
      "template <int N, class T> __global__ void scale(const T* x, T* y) { y[threadIdx.x] = "
      "x[threadIdx.x] * N; }\n"
      "namespace tools { __global__ void reset() {} }\n";
  const auto compiled = Compiled(Compile(text));
  ASSERT_EQ(compiled.kernels.size(), 2u);
  EXPECT_EQ(compiled.kernels[0].name, "scale<8, float>");
  EXPECT_THAT(compiled.kernels[0].symbol, HasSubstr("scale"));
  EXPECT_THAT(compiled.kernels[0].parameters, ElementsAre(kPointer, kPointer));
  EXPECT_THAT(compiled.kernels[1].parameters, ElementsAre());
  EXPECT_EQ(compiled.plan.launches.size(), 3u);
}

TEST(NvrtcCompiler, MacrosOfTheAuthorsDoNotReachTheParameterTable) {
  const auto compiled = Compiled(Compile(CandidateText(
      "#define value 9\n#define Code Other\n#define Table Chair\n#define Parameters P\n"
      "__global__ void k(float* x, int y) {}")));
  ASSERT_EQ(compiled.kernels.size(), 1u);
  EXPECT_THAT(compiled.kernels[0].parameters, ElementsAre(kPointer, kInt32));
}

TEST(NvrtcCompiler, ReportsWhatAKernelTakes) {
  const auto compiled = Compiled(Compile(
      CandidateText("__global__ void __launch_bounds__(96) k(const float* x, float* y) {\n"
                    "  __shared__ float s[64];\n  float local[200];\n"
                    "  for (int i = 0; i < 200; ++i) local[i] = x[i];\n  s[threadIdx.x % 64] = "
                    "local[(int)x[5] % 200];\n"
                    "  __syncthreads();\n  y[threadIdx.x] = s[63 - threadIdx.x % 64];\n}")));
  ASSERT_EQ(compiled.kernels.size(), 1u);
  const KernelInfo& kernel = compiled.kernels[0];
  EXPECT_GT(kernel.registers, 0);
  EXPECT_EQ(kernel.static_shared_bytes, 256);
  EXPECT_GE(kernel.local_bytes, 800);
  EXPECT_EQ(kernel.spill_bytes, 0);
  EXPECT_EQ(kernel.max_threads_per_block, 96);
  EXPECT_THAT(compiled.log, Not(HasSubstr("ptxas info")));
}

TEST(NvrtcCompiler, TooMuchSharedMemoryIsAResourceError) {
  EXPECT_THAT(Failure(Compile(CandidateText(
                  "__global__ void k(float* x, float* y) { __shared__ float s[65536];\n"
                  "s[threadIdx.x] = x[0]; __syncthreads(); y[0] = s[threadIdx.x ^ 1]; }"))),
              HasSubstr("resource_error"));
}

TEST(NvrtcCompiler, SharedMemoryThatPtxasLetsPassForItsSizeIsNotTakenForNone) {
  const PtxasReport report = ReadPtxasReport(
      "ptxas info    : Compiling entry function 'k' for 'sm_90a'\n"
      "ptxas info    : Used 11 registers, used 0 barriers, 3221225472 bytes smem\n",
      "k");
  EXPECT_GT(report.static_shared_bytes, 1 << 30);
}

TEST(NvrtcCompiler, TooManyDeviceVariablesAreRejected) {
  EXPECT_THAT(Failure(Compile(CandidateText(
                  "__device__ float kept[1 << 20];\n"
                  "__global__ void k(float* x, float* y) { kept[threadIdx.x] = x[0]; }"))),
              AllOf(HasSubstr("rejected"), HasSubstr("__device__")));
}

TEST(NvrtcCompiler, DeviceVariablesAreRejectedWhereTheirSumOverflows32Bits) {
  EXPECT_THAT(Failure(Compile(
                  CandidateText("__device__ volatile char a[(1ull << 32) + 8];\n"
                                "__global__ void k(float* x, float* y) { y[0] = a[(int)x[0]]; }"))),
              AllOf(HasSubstr("rejected"), HasSubstr("bytes of __device__ variables")));
  EXPECT_THAT(Failure(Compile(CandidateText(
                  "__device__ volatile char a[1ull << 31], b[1ull << 31];\n"
                  "__global__ void k(float* x, float* y) { a[(int)x[0]] = b[(int)x[1]]; }"))),
              AllOf(HasSubstr("rejected"), HasSubstr("bytes of __device__ variables")));
}

TEST(NvrtcCompiler, TooMuchLocalMemoryIsAResourceError) {
  EXPECT_THAT(Failure(Compile(CandidateText(
                  "__global__ void k(float* x, float* y) { float a[8192];\n"
                  "for (int i = 0; i < 8192; ++i) a[i] = x[i]; y[0] = a[(int)x[9]]; }"))),
              AllOf(HasSubstr("resource_error"), HasSubstr("local memory")));
}

TEST(NvrtcCompiler, ANulByteOrAHugeTextIsRejected) {
  EXPECT_THAT(Failure(Compile(CandidateText(std::string("__global__ void k() {}\0", 23)))),
              HasSubstr("rejected"));
  EXPECT_THAT(Failure(Compile(CandidateText(std::string(kMaxCandidateBytes, ' ')))),
              HasSubstr("rejected"));
}

TEST(NvrtcCompiler, AForgedReportInTheTextIsNotBelieved) {
  const auto compiled = Compiled(Compile(CandidateText(
      "#warning \"Compiling entry function '_Z1kPfS_' Used 250 registers, 9 bytes smem\"\n"
      "__global__ void k(float* x, float* y) { y[0] = x[0]; }")));
  ASSERT_EQ(compiled.kernels.size(), 1u);
  EXPECT_LT(compiled.kernels[0].registers, 64);
}

TEST(MaxThreadsByRegisters, FollowsTheRegisterFile) {
  EXPECT_EQ(MaxThreadsByRegisters(32), 1024);
  EXPECT_EQ(MaxThreadsByRegisters(64), 1024);
  EXPECT_EQ(MaxThreadsByRegisters(65), 896);  // 72 registers a thread: 28 warps
  EXPECT_EQ(MaxThreadsByRegisters(128), 512);
  EXPECT_EQ(MaxThreadsByRegisters(255), 256);
  EXPECT_EQ(MaxThreadsByRegisters(-1), 1024);
}

TEST(Cubin, CutAndScrambledFilesAreRefusedNotRead) {
  const std::string binary =
      Compiled(
          Compile(CandidateText("__device__ int n = 5;\n__global__ void k(int* x) { *x = n++; }")))
          .binary;
  EXPECT_FALSE(Cubin::Parse("").has_value());
  EXPECT_FALSE(
      Cubin::Parse("not a cubin at all, but text of some length to look at, longer than a header"));
  EXPECT_FALSE(Cubin::Parse(std::string_view(binary).substr(0, binary.size() / 2)));
  for (size_t at = 0; at < binary.size(); at += 3) {
    std::string scrambled = binary;
    scrambled[at] = static_cast<char>(scrambled[at] ^ 0xFF);
    const auto cubin = Cubin::Parse(scrambled);
    if (cubin) cubin->Variable("warpsmith_parameters_0"), cubin->DeclaredMaxThreads("_Z1kPi");
  }
  const auto whole = Cubin::Parse(binary);
  ASSERT_TRUE(whole.has_value());
  EXPECT_EQ(whole->Variable("n")->front(), 5);
  EXPECT_FALSE(whole->Variable("m").has_value());
}

}  // namespace
}  // namespace warpsmith
