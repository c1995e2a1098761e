// Every function and constant that the headers of the CUDA toolkit declare for device code: the
// host device knows it, or refuses it by name. The other tests here say what they come to.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <set>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "devices/device/source_text.h"
#include "devices/host/host_text.h"
#include "devices/host/test_lane.h"

namespace warpsmith {
namespace {

constexpr const char* kHeaders[] = {"crt/device_functions.h",
                                    "crt/device_double_functions.h",
                                    "crt/math_functions.h",
                                    "crt/sm_70_rt.h",
                                    "crt/sm_80_rt.h",
                                    "crt/sm_90_rt.h",
                                    "crt/sm_100_rt.h",
                                    "cuda_bf16.h",
                                    "cuda_fp16.h",
                                    "cuda_fp8.h",
                                    "device_atomic_functions.h",
                                    "sm_20_intrinsics.h",
                                    "sm_30_intrinsics.h",
                                    "sm_32_intrinsics.h",
                                    "sm_32_atomic_functions.h",
                                    "sm_35_intrinsics.h",
                                    "sm_60_atomic_functions.h",
                                    "sm_61_intrinsics.h",
                                    "vector_functions.h"};

// Declared in the same places, but for a host's compiler or for the headers themselves.
bool IsInternal(std::string_view name) {
  static const std::set<std::string_view> names = {"__CUDA_FP16_DEPRECATED__",
                                                   "__DEPRECATED__",
                                                   "__DOUBLE_BITS",
                                                   "__FLOAT_BITS",
                                                   "__attribute__",
                                                   "__NV_ATOMIC_RET_TYPE",
                                                   "__cmath_power",
                                                   "__pow_helper",
                                                   "__isfinite",
                                                   "__isfinited",
                                                   "__isfinitef",
                                                   "__isinfd",
                                                   "__isnand",
                                                   "__signbitd",
                                                   "__isinfl",
                                                   "__isnanl",
                                                   "__signbitl",
                                                   "__finitel",
                                                   "syncthreads_and",
                                                   "syncthreads_count",
                                                   "syncthreads_or"};
  return names.count(name) != 0 || name.starts_with("__libcpp_") ||
         (name[0] == '_' && name[1] != '_');
}

// The word before the first bracket after each ..._DECL__.
std::set<std::string> DeclaredFunctions(const std::string& header) {
  std::string code;
  const StrippedText stripped = std::get<StrippedText>(StripText(header));
  for (size_t at = 0; at < stripped.code.size();) {
    const size_t end = std::min(stripped.code.find('\n', at), stripped.code.size());
    const std::string line = stripped.code.substr(at, end - at);
    if (line.find_first_not_of(" \t") != line.find('#')) code += line + '\n';
    at = end + 1;
  }
  std::set<std::string> names;
  for (size_t at = code.find("_DECL__"); at != std::string::npos;
       at = code.find("_DECL__", at + 1)) {
    const size_t bracket = code.find_first_of("(;{})", at);
    if (bracket == std::string::npos || code[bracket] != '(') continue;
    size_t end = bracket;
    while (end > at && !IsIdentifierCharacter(code[end - 1])) --end;
    size_t begin = end;
    while (IsIdentifierCharacter(code[begin - 1])) --begin;
    if (begin > at + 7 && !IsInternal(code.substr(begin, end - begin)))
      names.insert(code.substr(begin, end - begin));
  }
  return names;
}

std::string Header(const std::string& name) {
  return ReadFile(CudaRoot() / "include" / name).value_or("");
}

TEST(ToolkitNames, EveryFunctionIsKnownOrRefusedByName) {
  ASSERT_FALSE(Header("cuda_fp16.h").empty()) << "no CUDA headers: run tools/setup";
  std::set<std::string> names;
  for (const char* header : kHeaders) names.merge(DeclaredFunctions(Header(header)));
  EXPECT_GT(names.size(), 850u);
  EXPECT_EQ(names.count("__vadd4") + names.count("__hfma2_relu") + names.count("atomicCAS_block"),
            3u);
  std::string uses;
  for (const std::string& name : names)
    if (!WhatACpuLacks(name)) uses += fmt::format("  using ::{};\n", name);
  const Outcome outcome = CompileOutcome(CandidateText(
      "k", "1", "1", "y", "__global__ void k(float* y) {\n" + uses + "  y[0] = 1;\n}\n"));
  EXPECT_TRUE(IsCorrect(outcome)) << Describe(outcome);
}

TEST(ToolkitNames, EveryConstantHasItsValue) {
  const std::string header = Header("math_constants.h");
  ASSERT_FALSE(header.empty()) << "no CUDA headers: run tools/setup";
  std::string checks;
  int count = 0;
  for (size_t at = header.find("#define CUDART_"); at != std::string::npos;
       at = header.find("#define CUDART_", at + 1)) {
    const size_t name = at + 8, end = header.find_first_of(" \t", name),
                 line = header.find('\n', end);
    const std::string value = header.substr(end, line - end);
    checks += fmt::format("  wrong += !Same({}, {});\n", header.substr(name, end - name), value);
    ++count;
  }
  EXPECT_GT(count, 90);
  TestLane lane;
  lane.Output("y", Dtype::kInt32, 1);
  const Outcome outcome = lane.Run(CandidateText("k", "1", "1", "y", R"(
#include <math_constants.h>
template <typename A, typename B> __device__ bool Same(A a, B b) {
  static_assert(std::is_same_v<A, B>);
  return __builtin_memcmp(&a, &b, sizeof(a)) == 0;
}
__global__ void k(int* y) {
  int wrong = 0;
)" + checks + "  y[0] = wrong;\n}\n"));
  ASSERT_TRUE(IsCorrect(outcome)) << Describe(outcome);
  EXPECT_EQ(lane.Get<int32_t>("y")[0], 0);
}

TEST(ToolkitNames, WhatACpuLacksIsSaid) {
  for (const auto& [use, what] : {std::pair{"__clusterIdx();", "clusters (line 10: __clusterIdx)"},
                                  {"cooperative_groups::this_grid().sync();", "grid-wide groups"},
                                  {"y = (float*)malloc(4);", "memory from the device heap"},
                                  {"__barrier_sync(1);", "numbered barriers"},
                                  {"y[0] = tex2D<float>(1, 2, 3);", "textures"},
                                  {"cooperative_groups::tiled_partition<64>("
                                   "cooperative_groups::this_thread_block());",
                                   "tiles of more than 32 threads"},
                                  {"__nv_fp8_e8m0 x;", "e8m0, fp6 and fp4"}}) {
    const Outcome outcome = CompileOutcome(CandidateText(
        "k", "1", "1", "y", fmt::format("__global__ void k(float* y) {{\n{}\n}}\n", use)));
    const auto* rejected = std::get_if<Rejected>(&outcome);
    ASSERT_NE(rejected, nullptr) << use << ": " << Describe(outcome);
    EXPECT_NE(rejected->why.find(std::string("unsupported on the host device: ") + what),
              std::string::npos)
        << rejected->why;
  }
}

}  // namespace
}  // namespace warpsmith
