// Tests of what fast kernels need from NVRTC: options, aggregates, variables, CUB and warnings.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <variant>

#include "common/model/outcomes/outcome.h"
#include "devices/cuda/nvrtc_compiler.h"
#include "devices/cuda/nvrtc_log.h"

namespace warpsmith {
namespace {

CompiledCandidate ExpectCompiled(const CompileResult& result) {
  if (const auto* compiled = std::get_if<CompiledCandidate>(&result)) return *compiled;
  const auto& outcome = std::get<Outcome>(result);
  const auto* error = std::get_if<CompileError>(&outcome);
  ADD_FAILURE() << (error == nullptr ? Describe(outcome) : error->log);
  return {.kernels = {{}}};
}

CompileResult CompileWithOptions(const std::string& options, const std::string& code) {
  const std::string plan = "/* warpsmith\nlaunches: [{kernel: k, grid: 1, block: 128, args: y}]\n";
  return NvrtcCompiler()
      .Compile({.text = plan + "options: [" + options + "]\n*/\n" + code,
                .device_kind = DeviceKind::kCuda,
                .architecture = "sm_90a"})
      .result;
}

TEST(NvrtcUnit, ReportsAtomicsForEachKernel) {
  const CompiledCandidate compiled =
      ExpectCompiled(NvrtcCompiler().CompileUnit({.text = R"(
__device__ __noinline__ void count(float* y) { atomicAdd(y, 1.0f); }
__global__ void calls(float* y) { count(y); }
__global__ void reduces(float* y) { asm volatile("{red.global.add.f32 [%0], 1.0;}" ::"l"(y)); }
__global__ void atom(float* y) { asm volatile("// atom.add"); y[0] = __syncthreads_or(y[1]); })",
                                                  .kernels = {"calls", "reduces", "atom"},
                                                  .architecture = "sm_90a",
                                                  .recorded = true}));
  ASSERT_EQ(compiled.kernels.size(), 3U);
  EXPECT_TRUE(compiled.kernels[0].atomics);
  EXPECT_TRUE(compiled.kernels[1].atomics);
  EXPECT_FALSE(compiled.kernels[2].atomics);
}

TEST(NvrtcUnit, ReportsAggregatesAndVariables) {
  const CompiledCandidate compiled =
      ExpectCompiled(NvrtcCompiler().CompileUnit({.text = R"(#include <cuda.h>
enum class Mode : short { kAdd };
struct Operands { float* y; int n; };
namespace tables { static __constant__ float weights[7]; }
__device__ long long unused;
template <class T> static __global__ void k(const __grid_constant__ CUtensorMap map, T operands,
                                            Mode, float3, const Operands* others, int n) {
  operands.y[n] = tables::weights[n] + map.opaque[0] + others->n;
})",
                                                  .kernels = {"k<Operands>"},
                                                  .variables = {"tables::weights", "unused"},
                                                  .architecture = "sm_90a",
                                                  .recorded = true}));
  const KernelInfo& kernel = compiled.kernels[0];
  constexpr auto kStruct = ParameterType::kAggregate;
  EXPECT_THAT(kernel.parameters,
              testing::ElementsAre(kStruct, kStruct, kStruct, kStruct, ParameterType::kPointer,
                                   ParameterType::kInt32));
  EXPECT_THAT(kernel.parameter_bytes, testing::ElementsAre(128, 16, 2, 12, 8, 4));
  EXPECT_THAT(kernel.pointees, testing::Each(ParameterType::kUnsupported));
  ASSERT_EQ(compiled.variables.size(), 2U);
  EXPECT_THAT(compiled.variables[0].symbol, testing::HasSubstr("weights"));
  EXPECT_EQ(compiled.variables[0].bytes, 28U);
  EXPECT_EQ(compiled.variables[1].bytes, 8U);
}

TEST(NvrtcUnit, CompilesAUnitWithoutKernels) {
  const auto compiled = ExpectCompiled(NvrtcCompiler().CompileUnit({.architecture = "sm_80"}));
  EXPECT_TRUE(compiled.kernels.empty());
  EXPECT_TRUE(compiled.binary.starts_with("\177ELF"));
}

TEST(NvrtcUnit, OptionsChangeTheGeneratedCode) {
  const std::string code = R"(__global__ void k(float* y) {
  assert(y != nullptr);
  float v[48];
#pragma unroll
  for (int i = 0; i < 48; ++i) v[i] = y[i * threadIdx.x];
  __syncthreads();
#pragma unroll
  for (int i = 0; i < 48; ++i) y[i + threadIdx.x] = i == 0 ? sinf(v[N]) : v[i] * v[47 - i];
})";
  const CompiledCandidate plain = ExpectCompiled(CompileWithOptions("-DN=1", code));
  const CompiledCandidate tuned = ExpectCompiled(
      CompileWithOptions("-DN=1, --use_fast_math, -DNDEBUG, --maxrregcount=32, -O3", code));
  EXPECT_GT(plain.kernels[0].registers, 32);
  EXPECT_LE(tuned.kernels[0].registers, 32);
  // The precise sine has a table for its range reduction.
  for (const char* symbol : {"__assertfail", "__cudart_i2opi_f"}) {
    EXPECT_NE(plain.binary.find(symbol), std::string::npos) << symbol;
    EXPECT_EQ(tuned.binary.find(symbol), std::string::npos) << symbol;
  }
}

TEST(NvrtcUnit, RejectsAnOptionInAPlanCandidatesComment) {
  const CompileResult result =
      CompileWithOptions("", "// nvcc-options: -I/etc\n__global__ void k(float* y) {}");
  ASSERT_TRUE(std::holds_alternative<Outcome>(result));
  EXPECT_THAT(Describe(std::get<Outcome>(result)), testing::HasSubstr("`-I/etc` is not allowed"));
}

TEST(NvrtcUnit, ProvidesTheUmbrellaHeaderOfCub) {
  const CompiledCandidate compiled = ExpectCompiled(CompileWithOptions("", R"(
#include <cub/cub.cuh>
__global__ void k(float* y) {
  __shared__ cub::BlockReduce<float, 128>::TempStorage storage;
  y[0] = cub::BlockReduce<float, 128>(storage).Reduce(y[threadIdx.x], cub::Max());
})"));
  EXPECT_GT(compiled.kernels[0].static_shared_bytes, 0);
}

TEST(NvrtcUnit, CuteLaysOutATensorMapAsTheHostDoes) {
  const CompiledCandidate compiled = ExpectCompiled(
      NvrtcCompiler().CompileUnit({.text = "#include <cute/arch/copy_sm90_desc.hpp>\n"
                                           "struct Params { int n; cute::TmaDescriptor map; };\n"
                                           "__global__ void k(Params) {}",
                                   .kernels = {"k"},
                                   .architecture = "sm_90a",
                                   .recorded = true}));
  EXPECT_THAT(compiled.kernels[0].parameter_bytes, testing::ElementsAre(256));
}

TEST(NvrtcUnit, KeepsTheWarningThatWgmmaIsSerialized) {
  const CompiledCandidate compiled = ExpectCompiled(CompileWithOptions("", R"(
#include <warpsmith/mma.cuh>
__global__ void k(float* y) {
  const uint64_t tile = y[4];
  float d[4] = {}, unused;
  wgmma_fence();
  if (threadIdx.x < y[3]) wgmma_m64nNk16_f16(d, tile, tile); else d[1] = 4;
  wgmma_m64nNk16_f16(d, tile, tile);
  wgmma_commit();
  wgmma_wait();
  y[0] = d[0] + d[1];
})"));
  EXPECT_THAT(compiled.log.substr(0, compiled.log.find('\n')),
              testing::HasSubstr("wgmma.mma_async instructions are serialized"));
  EXPECT_THAT(compiled.log, testing::HasSubstr("\"unused\" was declared"));
  EXPECT_THAT(compiled.log, testing::Not(testing::HasSubstr("Compiling entry function")));
}

TEST(NvrtcLog, APerformanceWarningSurvivesTheCut) {
  const std::string warning = "ptxas info    : (C7508) Potential Performance Loss: ignored\n";
  std::string log;
  for (int i = 0; i < 2000; ++i) log += "/cuda/include/a.h(1): warning: unused\n";
  const std::string shown = PublicLog(log + warning + warning, {"/cuda/include"});
  EXPECT_THAT(shown, testing::StartsWith(warning + "a.h(1): warning"));
  EXPECT_THAT(shown, testing::EndsWith("unused\n... (cut)\n"));
}

}  // namespace
}  // namespace warpsmith
