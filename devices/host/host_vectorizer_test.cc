// The vector loop gives the results and the faults of the scalar loop.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <random>

#include "common/runtime/files.h"
#include "devices/host/random_kernel.h"
#include "devices/host/test_lane.h"
#include "devices/host/tool_process.h"
#include "devices/host/toolchain.h"
#include "tests/support/machine_features.h"

namespace warpsmith {
namespace {

using testing::AllOf;
using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;

class HostVectorizer : public testing::Test {
 protected:
  void SetUp() override {
    if (!MachineHasAvx2()) GTEST_SKIP() << "the vector loop needs AVX2";
  }
};

// Returns how many of the candidate's vector entries have an instruction that matches `pattern`.
int CountVectorized(const CompiledCandidate& candidate, const std::string& pattern = "%[xyz]mm") {
  const auto folder = TempDirectory::Make("warpsmith-vectorizer-");
  if (!folder || !WriteText(folder->path() / "executable", candidate.binary)) return -1;
  const std::string script = fmt::format(
      "for name in $(nm executable | grep -o '_Z.*warpsmith_vector[^.]*$'); do "
      "objdump --disassemble=$name executable | grep -m 1 -E '{}' >&2; done; true",
      pattern);
  const ToolResult listing = RunTool({"/bin/sh", "-c", script}, folder->path(), {});
  return listing.ok ? static_cast<int>(std::ranges::count(listing.log, '\n')) : -1;
}

// ---- Idioms

constexpr const char* kParameters = "(const float* x, float* y, int n, int cols)";
constexpr const char* kDefinitions = R"(
#define THREAD (blockIdx.x * blockDim.x + threadIdx.x)
#define THREADS (gridDim.x * blockDim.x)
__constant__ float table[8] = {1, 2, 3, 4, 5, 6, 7, 8};
__device__ float softplus(float v) { return v > 20 ? v : log1pf(expf(v)); }
)";

CompiledCandidate CompileBody(const std::string& body) {
  return MustCompile(CandidateText(
      "k", "blocks", "threads", "x, y, n, cols",
      fmt::format("{}__global__ void k{} {{\n{}\n}}\n", kDefinitions, kParameters, body), "64"));
}

// Compiles each body as a kernel of one candidate.
CompiledCandidate CompileBodies(const std::vector<std::string>& bodies) {
  std::string launches;
  std::string code = kDefinitions;
  for (size_t i = 0; i < bodies.size(); ++i) {
    launches += fmt::format("  - {{kernel: k{}, grid: 1, block: 32, args: 'x, y, n, cols'}}\n", i);
    code += fmt::format("__global__ void k{}{} {{\n{}\n}}\n", i, kParameters, bodies[i]);
  }
  return MustCompile("/* warpsmith\nlaunches:\n" + launches + "*/\n" + code);
}

TEST_F(HostVectorizer, CommonIdiomsBecomeVectorInstructions) {
  const std::vector<std::string> idioms = {
      "int i = THREAD; if (i < n) y[i] = x[i] * 3;",
      "unsigned i = THREAD; if (i >= n) return; y[i] = softplus(softplus(x[i]) * 3);",
      R"(const float* __restrict__ in = x;
         size_t i = size_t(blockIdx.x) * blockDim.x + threadIdx.x;
         if (i < n) y[i] = in[i] * 3;)",
      R"(int col = THREAD, row = blockIdx.y * blockDim.y + threadIdx.y;
         if (row < n && col < cols) y[row * cols + col] = x[row * cols + col] * 3;)",
      "for (long i = THREAD; i < n; i += THREADS) y[i] = x[i] * 3;",
      R"(auto load = [&](long i) { return x[i] * 3; };
         for (long t = THREAD; t < n; t += THREADS)
           for (long i = t; i < min(t + 1, long(n)); ++i) y[i] = load(i);)",
      "int i = THREAD; if (i < n) y[i] = x[i] * x[i % cols] + x[i / cols];",
      R"(int col = THREAD, row = blockIdx.y; float sum = 0;
         if (col >= cols) return;
         for (int k = 0; k < n; ++k) sum += x[row * n + k] * x[k * cols + col];
         y[row * cols + col] = sum;)",
      R"(int i = THREAD;
         if (i >= n) return;
         const float4 v = ((const float4*)x)[i];
         ((float4*)y)[i] = make_float4(v.x * 3, v.y * 3, v.z * 3, v.w * 3);)",
      R"(auto v = load_vec<4>(x + 4 * THREAD);
         for (int k = 0; k < 4; ++k) v[k] = softplus(v[k]);
         store_vec(y + 4 * THREAD, v);)",
      "const auto v = load_vec<4>(x + 4 * THREAD); y[THREAD] = v[0] * v[1] + v[2] * v[3];",
      "int i = THREAD; if (i < n) y[i] = x[2 * i] * x[3 * i + 1];",
      "int i = THREAD; if (i < n) ((half*)y)[i] = float(((const half*)x)[i]) * 3;"};
  EXPECT_EQ(CountVectorized(CompileBodies(idioms), "vmulps.*%[xyz]mm"), idioms.size());
}

TEST_F(HostVectorizer, LeavesOtherKernelsScalar) {
  EXPECT_EQ(
      CountVectorized(CompileBodies(
          {"for (int i = THREAD * 16; i < min(THREAD * 16 + 16, n); ++i) y[i] = softplus(x[i]);",
           "for (int c = 0; c < cols; ++c) y[THREAD * cols + c] = softplus(x[THREAD * cols + c]);",
           "const float v = x[THREAD]; __syncthreads(); y[THREAD] = v;", "atomicAdd(y, x[THREAD]);",
           "float own[4] = {}; own[int(x[THREAD]) & 3] = 1; y[THREAD] = own[n & 3];",
           "y[THREAD] = x[THREAD]; printf(\"%d\", n);"})),
      0);
}

// ---- Faults

// The 128 threads get 100 floats in x and y, where x[i] is i.
std::string FaultOf(const CompiledCandidate& candidate, int cols, bool vectorized) {
  std::vector<float> x(100);
  for (size_t i = 0; i < x.size(); ++i) x[i] = static_cast<float>(i);
  TestLane lane;
  lane.Dim("blocks", 2).Dim("threads", 64).Dim("n", 100).Dim("cols", cols);
  lane.Floats("x", x).Output("y", Dtype::kFloat32, 100);
  if (vectorized) lane.Vectorized();
  const Outcome outcome = lane.Run(candidate);
  if (const auto* fault = std::get_if<DeviceFault>(&outcome)) return fault->code;
  return IsCorrect(outcome) && !lane.Damage() ? "none" : Describe(outcome);
}

TEST_F(HostVectorizer, OnlyActiveLanesFaultAndNoThreadIsNamed) {
  struct Example {
    const char* body;
    int harmless_cols;
    int faulting_cols;
    const char* fault;
  };
  for (const Example& example : std::vector<Example>{
           {"if (i < n) y[i] = x[i + cols];", 0, 1, "read past the end of a buffer"},
           {"if (i < 34) y[i] = x[3 * i + cols];", 0, 1, "read past the end of a buffer"},
           {"if (i < cols) y[i] = 1;", 100, 101, "write past the end of a buffer"},
           {"if (i >= cols && i < n) const_cast<float*>(x)[i] = 1;", 100, 99,
            "write to a read-only buffer"},
           {"if (i < n) y[i] = x[i] + (x[i] > 98 + cols ? n / cols : 0);", 1, 0,
            "integer division by zero"},
           {"if (i < n && x[i] != 70) y[i] = n / (int(x[i]) - cols);", 70, 71,
            "integer division by zero"},
           {"if (i < n) y[i] = x[i % cols];", 7, 0, "integer division by zero"},
           {"if (i < n) y[i] = x[i] * table[cols];", 7, 8, "an array index is out of its bounds"},
           {"if (i < cols) y[i] = tanhf(x[i] * table[i]);", 8, 9,
            "an array index is out of its bounds"},
           {"if (i < 20) { float2 v = ((const float2*)(x + cols))[i]; y[i] = v.x * v.y; }", 2, 1,
            "misaligned address"},
           {"extern __shared__ float s[]; if (i < cols) s[i] = x[i];", 16, 17,
            "illegal memory access: out-of-range write"},
           {"if (i < n) { if (x[i] == cols) __trap(); y[i] = x[i]; }", 100, 99, "trap"},
           {"if (i == cols) ((float*)long(n >> 30))[i] = 1;", 128, 5,
            "write through a null pointer"}}) {
    SCOPED_TRACE(example.body);
    const CompiledCandidate candidate =
        CompileBody(std::string("const int i = THREAD;\n") + example.body);
    EXPECT_EQ(FaultOf(candidate, example.harmless_cols, true), "none");
    EXPECT_THAT(FaultOf(candidate, example.faulting_cols, true),
                AllOf(StartsWith(example.fault), testing::ContainsRegex(R"(block \(.,0,0\)$)")));
    EXPECT_THAT(FaultOf(candidate, example.faulting_cols, false),
                AllOf(StartsWith(example.fault), HasSubstr(") thread (")));
  }
}

TEST_F(HostVectorizer, ScalarCodeTakesOverForASmallDivisorAndNamesTheThread) {
  const CompiledCandidate candidate = CompileBody("y[THREAD] = x[THREAD % cols];");
  EXPECT_THAT(FaultOf(candidate, 50, true), EndsWith("block (1,0,0)"));
  EXPECT_THAT(FaultOf(candidate, 2, true), EndsWith("block (1,0,0) thread (36,0,0)"));
}

TEST_F(HostVectorizer, VerificationStillFindsARace) {
  const CompiledCandidate candidate = MustCompile(
      "/* warpsmith\nlaunches: [{kernel: k, grid: 8, block: 64, args: y}]\nzero: [y]\n*/\n"
      "__global__ void k(int* y) { y[threadIdx.x] += 1; }");
  ASSERT_EQ(CountVectorized(candidate), 1);
  TestLane lane;
  ASSERT_TRUE(IsCorrect(lane.AsVerified().Output("y", Dtype::kInt32, 64).Run(candidate)));
  EXPECT_LT(std::ranges::min(lane.Get<int>("y")), 8);
}

// ---- Random kernels

// Kernel i has the seed i, and writes the outputs y<i>, z<i> and c<i>.
std::string RandomCandidate(int kernels) {
  std::string launches;
  std::string code;
  for (int i = 0; i < kernels; ++i) {
    launches += fmt::format(
        "  - {{kernel: k{0}, grid: blocks, block: 'width, height', "
        "args: 'x, k, h, y{0}, z{0}, c{0}, n, cols'}}\n",
        i);
    code += RandomKernel(fmt::format("k{}", i), static_cast<uint32_t>(i));
  }
  return "/* warpsmith\nlaunches:\n" + launches + "*/\n" + code;
}

TestLane RandomCase(std::mt19937& random, int kernels) {
  const auto below = [&](int64_t limit) {
    return static_cast<int64_t>(random() % static_cast<uint64_t>(limit));
  };
  const int64_t n = 1 + below(below(3) == 0 ? 40 : 700);
  std::vector<float> x;
  std::vector<int32_t> k;
  std::vector<int16_t> h;
  for (int64_t i = 0; i < 4 * n; ++i) {
    const float scale = below(200) == 0 ? NAN : below(50) == 0 ? 1e12F : 1 / 37.0F;
    x.push_back(static_cast<float>(below(2001) - 1000) * scale);
    k.push_back(static_cast<int32_t>(below(3) == 0 ? below(int64_t{1} << 32) : below(41) - 20));
    h.push_back(static_cast<int16_t>(random()));
  }
  TestLane lane;
  lane.Floats("x", x).Input("k", Dtype::kInt32, k).Input("h", Dtype::kInt16, h);
  lane.Dim("n", n).Dim("cols", 1 + below(below(2) == 0 ? n : std::min<int64_t>(n, 40)));
  lane.Dim("blocks", 1 + below(9)).Dim("width", 4 + below(70)).Dim("height", 1 + below(3));
  lane.Place(below(2) == 0 ? Placement::kEndsAtGuard : Placement::kStartsAtGuard);
  for (int i = 0; i < kernels; ++i) {
    lane.Output(fmt::format("y{}", i), Dtype::kFloat32, n);
    lane.Output(fmt::format("z{}", i), Dtype::kInt32, 4 * n);
    lane.Output(fmt::format("c{}", i), Dtype::kInt8, n);
  }
  return lane;
}

// The payload of a NaN depends on the order of an instruction's operands, which g++ chooses.
std::vector<uint32_t> BitsWithOneNan(const std::vector<float>& values) {
  std::vector<uint32_t> bits;
  for (const float value : values)
    bits.push_back(std::bit_cast<uint32_t>(std::isnan(value) ? NAN : value));
  return bits;
}

TEST_F(HostVectorizer, RandomKernelsKeepTheirBits) {
  constexpr int kKernels = 24;
  constexpr int kCases = 16;
  const CompiledCandidate candidate = MustCompile(RandomCandidate(kKernels));
  EXPECT_GE(CountVectorized(candidate), kKernels / 2);
  std::mt19937 random(1);
  for (int number = 0; number < kCases; ++number) {
    TestLane scalar = RandomCase(random, kKernels);
    TestLane vector = scalar;
    for (TestLane* lane : {&scalar, &vector.Vectorized()}) {
      const Outcome outcome = lane->Run(candidate);
      ASSERT_TRUE(IsCorrect(outcome)) << "case " << number << ": " << Describe(outcome);
      ASSERT_EQ(lane->Damage(), std::nullopt) << "case " << number;
    }
    for (int i = 0; i < kKernels; ++i) {
      const auto name = [&](char output) { return fmt::format("{}{}", output, i); };
      ASSERT_TRUE(BitsWithOneNan(scalar.Floats(name('y'))) ==
                      BitsWithOneNan(vector.Floats(name('y'))) &&
                  scalar.Get<int>(name('z')) == vector.Get<int>(name('z')) &&
                  scalar.Get<char>(name('c')) == vector.Get<char>(name('c')))
          << "case " << number << " of\n"
          << RandomKernel("k", static_cast<uint32_t>(i));
    }
  }
}

}  // namespace
}  // namespace warpsmith
