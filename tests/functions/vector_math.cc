#include "tests/functions/vector_math.h"

#include <fmt/format.h>

#include <bit>
#include <cmath>
#include <cstdint>

#include "devices/host/test_lane.h"

namespace warpsmith {
namespace {

bool IsWithinUlps(float got, float rounded, int max_ulps) {
  if (std::isnan(got) || std::isnan(rounded)) return std::isnan(got) && std::isnan(rounded);
  if (std::signbit(got) != std::signbit(rounded)) return false;
  if (std::isinf(got) || std::isinf(rounded)) return got == rounded;
  return std::abs(std::bit_cast<int32_t>(got) - std::bit_cast<int32_t>(rounded)) <= max_ulps;
}

bool HaveSameBits(float x, float y) { return IsWithinUlps(x, y, 0); }

}  // namespace

std::vector<VectorFunction> UnaryFunctions() {
  return {{"expf(a)", 2, [](double a, double) { return std::exp(a); }},
          {"exp2f(a)", 2, [](double a, double) { return std::exp2(a); }},
          {"exp10f(a)", 2, [](double a, double) { return std::pow(10, a); }},
          {"expm1f(a)", 1, [](double a, double) { return std::expm1(a); }},
          {"logf(a)", 1, [](double a, double) { return std::log(a); }},
          {"log2f(a)", 1, [](double a, double) { return std::log2(a); }},
          {"log10f(a)", 2, [](double a, double) { return std::log10(a); }},
          {"log1pf(a)", 1, [](double a, double) { return std::log1p(a); }},
          {"sinhf(a)", 3, [](double a, double) { return std::sinh(a); }},
          {"coshf(a)", 2, [](double a, double) { return std::cosh(a); }},
          {"tanhf(a)", 2, [](double a, double) { return std::tanh(a); }},
          {"erff(a)", 2, [](double a, double) { return std::erf(a); }},
          {"erfcf(a)", 4, [](double a, double) { return std::erfc(a); }},
          {"sinf(a)", 2, [](double a, double) { return std::sin(a); }},
          {"cosf(a)", 2, [](double a, double) { return std::cos(a); }},
          {"tanf(a)", 4, [](double a, double) { return std::tan(a); }},
          {"atanf(a)", 2, [](double a, double) { return std::atan(a); }},
          {"cbrtf(a)", 1, [](double a, double) { return std::cbrt(a); }},
          {"rsqrtf(a)", 2, [](double a, double) { return 1 / std::sqrt(a); }},
          {"roundf(a)", 0, [](double a, double) { return std::round(a); }}};
}

std::vector<VectorFunction> Powers() {
  return {{"powf(a, b)", 4, [](double a, double b) { return std::pow(a, b); }},
          {"powf(a, 1.0f)", 0, [](double a, double) { return a; }},
          {"powf(a, 2.0f)", 4, [](double a, double) { return std::pow(a, 2); }},
          {"pow(a, 3)", 4, [](double a, double) { return std::pow(a, 3); }},
          {"powf(a, -1.0f)", 4, [](double a, double) { return std::pow(a, -1); }},
          {"powf(a, 0.5f)", 4, [](double a, double) { return std::pow(a, 0.5); }},
          {"powf(10000.0f, b)", 4, [](double, double b) { return std::pow(10000, b); }}};
}

std::string LoopsSource(std::span<const std::string> calls) {
  std::string functions;
  std::string cases;
  for (size_t i = 0; i < calls.size(); ++i) {
    functions += fmt::format(R"(
__device__ __noinline__ float scalar_{0}(float a, float b) {{ return {1}; }}
__device__ __noinline__ void loop_{0}(const float* as, const float* bs, float* y, int n) {{
  for (int i = 0; i < n; ++i) {{
    [[maybe_unused]] const float a = as[i], b = bs[i];
    y[i] = {1};
  }}
}})",
                             i, calls[i]);
    cases += fmt::format(R"(
  if (blockIdx.x == {0}) {{
    loop_{0}(a, b, vectors + {0} * n, n);
    for (int i = 0; i < n; ++i) scalars[{0} * n + i] = scalar_{0}(a[i], b[i]);
  }})",
                         i);
  }
  return fmt::format(R"({}
__global__ void k(const float* a, const float* b, float* vectors, float* scalars, int n) {{{}
}})",
                     functions, cases);
}

void ExpectDocumentedResults(std::span<const VectorFunction> functions, const std::vector<float>& a,
                             const std::vector<float>& b) {
  std::vector<std::string> calls;
  for (const VectorFunction& function : functions) calls.push_back(function.call);
  const int64_t count = std::ssize(functions) * std::ssize(a);
  TestLane lane;
  lane.Floats("a", a)
      .Floats("b", b)
      .Output("vectors", Dtype::kFloat32, count)
      .Output("scalars", Dtype::kFloat32, count);
  const Outcome outcome = lane.Run(
      CandidateText("k", std::to_string(calls.size()), "1",
                    fmt::format("a, b, vectors, scalars, {}", a.size()), LoopsSource(calls)));
  ASSERT_TRUE(IsCorrect(outcome)) << Describe(outcome);
  const std::vector<float> vectors = lane.Floats("vectors");
  const std::vector<float> scalars = lane.Floats("scalars");
  for (size_t f = 0; f < functions.size(); ++f) {
    for (size_t i = 0; i < a.size(); ++i) {
      const double exact = functions[f].exact(a[i], b[i]);
      const float got = vectors[f * a.size() + i];
      const float scalar = scalars[f * a.size() + i];
      // A zero, such as log(1), has no error.
      const int max_ulps = exact == 0 ? 0 : functions[f].max_ulps;
      if (IsWithinUlps(got, static_cast<float>(exact), max_ulps) && HaveSameBits(got, scalar))
        continue;
      ADD_FAILURE() << fmt::format("{} for a = {}, b = {} is {} in a loop and {} alone, not {}",
                                   calls[f], a[i], b[i], got, scalar, exact);
      break;
    }
  }
}

}  // namespace warpsmith
