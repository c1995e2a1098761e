// The host device's fast float functions are accurate enough for float32 results.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <limits>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "worker/host/test_lane.h"

namespace warpsmith {
namespace {

constexpr int kWidth = 8;

// Returns special values, then any bit patterns and values of the usual sizes in turn.
std::vector<float> Arguments() {
  using Limits = std::numeric_limits<float>;
  std::vector<float> values = {Limits::quiet_NaN()};
  for (const float size : {0.0F, Limits::denorm_min(), Limits::min(), 1.0F, 4.0F, 10.0F, 88.7F,
                           88.8F, Limits::max(), Limits::infinity()})
    values.insert(values.end(), {size, -size});
  Random random(1);
  for (const double range : {1.5, 6.0, 110.0})
    for (int i = 0; i < 40000; ++i)
      values.insert(values.end(), {std::bit_cast<float>(static_cast<uint32_t>(random.Fork())),
                                   static_cast<float>(range * (2 * random.Uniform() - 1))});
  values.resize(values.size() / kWidth * kWidth);
  return values;
}

// Each thread computes `width` results in a loop, which g++ vectorizes if it has several rounds.
std::vector<float> Results(const std::string& function, const std::vector<float>& x, int width) {
  TestLane lane;
  lane.Floats("x", x).Output("y", Dtype::kFloat32, std::ssize(x));
  const std::string code = fmt::format(R"(
__global__ void k(const float* x, float* y) {{
  auto values = load_vec<{1}>(x + blockIdx.x * {1});
  for (int e = 0; e < {1}; ++e) values[e] = {0}(values[e]);
  store_vec(y + blockIdx.x * {1}, values);
}})",
                                       function, width);
  const Outcome outcome =
      lane.Run(CandidateText("k", std::to_string(std::ssize(x) / width), "1", "x, y", code));
  EXPECT_TRUE(IsCorrect(outcome)) << Describe(outcome);
  return IsCorrect(outcome) ? lane.Floats("y") : std::vector<float>();
}

testing::AssertionResult IsClose(float got, double exact) {
  const auto rounded = static_cast<float>(exact);
  const double allowed = 3e-7 * std::abs(exact) + std::numeric_limits<float>::denorm_min();
  const bool close =
      std::isnan(exact)
          ? std::isnan(got)
          : std::signbit(got) == std::signbit(rounded) &&
                (std::isinf(rounded) ? got == rounded : std::abs(got - exact) <= allowed);
  return testing::AssertionResult(close) << fmt::format("{} instead of {}", got, exact);
}

TEST(FastFunctions, HaveSmallRelativeErrorsAndTheSameBitsInVectors) {
  const std::pair<const char*, double (*)(double)> functions[] = {
      {"fast_exp", std::exp}, {"fast_expm1", std::expm1}, {"fast_tanh", std::tanh},
      {"__logf", std::log},   {"fast_log1p", std::log1p}, {"fast_erf", std::erf}};
  const std::vector<float> x = Arguments();
  for (const auto& [name, exact] : functions) {
    const std::vector<float> scalars = Results(name, x, 1);
    const std::vector<float> vectors = Results(name, x, kWidth);
    for (size_t i = 0; i < x.size(); ++i) {
      ASSERT_TRUE(IsClose(vectors.at(i), exact(x[i]))) << name << " of " << x[i];
      ASSERT_TRUE(std::isnan(vectors[i]) ? std::isnan(scalars.at(i)) : scalars.at(i) == vectors[i])
          << name << " of " << x[i];
    }
  }
}

}  // namespace
}  // namespace warpsmith
