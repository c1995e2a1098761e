// The host device's common float functions are accurate, and g++ vectorizes loops that use them.
#include "tests/functions/vector_math.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <limits>
#include <numbers>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/runtime/files.h"
#include "devices/host/test_lane.h"
#include "devices/host/tool_process.h"
#include "devices/host/toolchain.h"
#include "tests/support/machine_features.h"

namespace warpsmith {
namespace {

// Returns special values and the limits of the functions' ranges, with their neighbors.
std::vector<float> EdgeValues() {
  using Limits = std::numeric_limits<float>;
  std::vector<float> values = {Limits::quiet_NaN(), -Limits::quiet_NaN()};
  for (const float size :
       {0.0F, Limits::min(), 0x1p-25F, 0.5F, 0.75F, 1.0F, 1.5F, 2.0F, 3.0F, 4.0F, 10.0F, 10.1F,
        18.0F, 38.531837F, 88.72284F, 89.415985F, 103.97208F, 128.0F, 150.0F, 0x1p23F, 0x1p24F,
        0x1p40F, 0x1p50F, 0x1p76F, 0x1p102F, Limits::infinity(),
        // No float is closer to a multiple of pi / 2 than this one.
        16367173 * 0x1p72F})
    for (const float near :
         {std::nextafter(size, 0.0F), size, std::nextafter(size, Limits::infinity())})
      values.insert(values.end(), {near, -near});
  return values;
}

TEST(VectorMath, FunctionsAreWithinTheirDocumentedErrors) {
  std::vector<float> a = EdgeValues();
  Random random(1);
  for (const double range : {1.5, 6.0, 110.0})
    for (int i = 0; i < 20000; ++i)
      a.insert(a.end(), {std::bit_cast<float>(random.Bits()),
                         static_cast<float>(range * (2 * random.Uniform() - 1))});
  for (int i = 1; i < 1000; ++i) a.push_back(static_cast<float>(i * std::numbers::pi / 2));
  ExpectDocumentedResults(UnaryFunctions(), a, a);
}

TEST(VectorMath, PowersAreWithinTheirDocumentedErrors) {
  const std::vector<float> edges = EdgeValues();
  std::vector<float> a;
  std::vector<float> b;
  for (const float base : edges) {
    a.insert(a.end(), edges.size(), base);
    b.insert(b.end(), edges.begin(), edges.end());
  }
  // The results cover the range of floats, because the error grows with their exponent.
  Random random(2);
  for (int i = 0; i < 40000; ++i) {
    const float base = i % 2 == 0 ? std::bit_cast<float>(random.Bits())
                                  : static_cast<float>(0.5 + random.Uniform());
    const double exponent = (290 * random.Uniform() - 155) / std::log2(std::fabs(base));
    a.push_back(base);
    b.push_back(static_cast<float>(random.Chance(0.5) ? std::round(exponent) : exponent));
  }
  ExpectDocumentedResults(Powers(), a, b);
}

// Kernels compute sizes with these functions, and truncate the results.
TEST(VectorMath, PowersAndLogarithmsOfRoundNumbersAreExact) {
  const std::vector<VectorFunction> functions = {
      {"exp2f(a)", 0, [](double a, double) { return std::exp2(a); }},
      {"powf(2.0f, a)", 0, [](double a, double) { return std::exp2(a); }},
      {"log2f(exp2f(a))", 0, [](double a, double) { return a; }},
      {"powf(10.0f, a)", 0, [](double, double b) { return b; }},
      {"log10f(b)", 0, [](double a, double) { return a; }},
      {"cbrtf(a * a * a)", 0, [](double a, double) { return a; }}};
  ExpectDocumentedResults(functions, {0, 1, 2, 3, 4, 5, 6, 7},
                          {1, 10, 100, 1e3F, 1e4F, 1e5F, 1e6F, 1e7F});
}

TEST(VectorMath, LoopsAreVectorized) {
  if (!MachineHasAvx2()) GTEST_SKIP() << "this CPU lacks AVX2";
  std::vector<std::string> calls = {
      "fast_exp(a) + fast_expm1(b) + fast_log1p(a) + fast_tanh(b) + fast_erf(a)",
      "__expf(a) + __exp10f(a) + __logf(a) + __log2f(b) + __log10f(b) + __tanhf(b)",
      "__sinf(a) + __cosf(b) + __tanf(a) + __powf(a, b)",
      "std::exp(a) * std::exp(b) + log(a) * log(b) + std::pow(a, b) * pow(b, a)",
      "sine_plus_cosine(a)",
      "softplus(softplus(a))",
      "tanhf(logf(softplus(expm1f(fminf(fmaxf(erff(fmaxf(a, 0.0f)), -1.0f), 2.0f)))))"};
  for (const auto& functions : {UnaryFunctions(), Powers()})
    for (const VectorFunction& function : functions) calls.push_back(function.call);
  // The square root marks a vectorized loop in the disassembly.
  for (std::string& call : calls) call = fmt::format("sqrtf({})", call);
  calls.emplace_back("sqrtf(lgammaf(a))");  // This libm call shows that the check can fail.
  const std::string helpers = R"(
__device__ float softplus(float a) { return a > 20 ? a : log1pf(expf(a)); }
__device__ float sine_plus_cosine(float a) {
  float sine, cosine;
  sincosf(a, &sine, &cosine);
  return sine + cosine;
})";
  const CompiledCandidate candidate = MustCompile(
      CandidateText("k", "1", "1", "a, b, vectors, scalars, 1", helpers + LoopsSource(calls)));

  const TempDirectory folder = TempDirectory::Make("warpsmith-disassembly-").value();
  ASSERT_TRUE(WriteText(folder.path() / "candidate", candidate.binary));
  const std::string list =
      "objdump -dC candidate | awk '/>:$/ { name = $0 } /vsqrtps.*[yz]mm/ { print name }' >&2";
  const ToolResult vectorized = RunTool({"/bin/sh", "-c", list}, folder.path(), {});
  ASSERT_TRUE(vectorized.ok) << vectorized.log;
  for (size_t i = 0; i < calls.size(); ++i)
    EXPECT_EQ(vectorized.log.find(fmt::format("::loop_{}(", i)) != std::string::npos,
              i + 1 < calls.size())
        << calls[i];
}

TEST(VectorMath, FunctionsHaveAddressesAndYieldToTheCandidatesOwn) {
  const std::string code = R"(
__device__ float tanhf(float x) { return x + 10; }
extern "C" __device__ float erff(float x) { return x + 20; }
__device__ float (*table[])(float) = {expf, sinf};
__device__ float apply(float (*function)(float), float x) { return function(x); }
template <float (*Function)(float)> __device__ float bound(float x) { return Function(x); }
__global__ void k(const float* x, float* y) {
  constexpr float kConstant = log2f(8.0f) + powf(2.0f, 0.0f);
  y[0] = tanhf(x[0]);
  y[1] = erff(x[0]);
  y[2] = table[threadIdx.x](x[0]) - expf(x[0]);
  y[3] = apply(logf, x[0]) - bound<logf>(x[0]);
  y[4] = kConstant;
})";
  TestLane lane;
  lane.Floats("x", {0.5F}).Output("y", Dtype::kFloat32, 5);
  const Outcome outcome = lane.Run(CandidateText("k", "1", "1", "x, y", code));
  ASSERT_TRUE(IsCorrect(outcome)) << Describe(outcome);
  EXPECT_THAT(lane.Floats("y"), testing::ElementsAre(10.5F, 20.5F, 0, 0, 4));
}

}  // namespace
}  // namespace warpsmith
