#include "policy/agent/core/sweep.h"

#include <gmock/gmock.h>

#include <array>

#include "common/base/random.h"

namespace warpsmith {
namespace {

Result<std::vector<SourceVariant>> Swept(const std::string& source,
                                         const std::vector<std::string>& sweeps) {
  return SweepVariants(source, sweeps);
}

TEST(Sweep, ReplacesDefinitionsAndNothingElse) {
  // The second column is the line after a sweep over T.
  constexpr std::array<std::pair<const char*, const char*>, 11> kLines = {
      {{"#define T 4  // rows", "#define T 8  // rows"},
       {"constexpr int U = 4, T = 4;", "constexpr int U = 4, T = 8;"},
       {"T = 4", "T = 8"},
       {"kernel[grid](x, T=4)", "kernel[grid](x, T=8)"},
       {"let: {T: 4}", "let: {T: 8}"},
       {"float T = -1.5e-3f;", "float T = 8;"},
       {"if (T == 4) return;", "if (T == 4) return;"},
       {"n = c ? T: 4;", "n = c ? T: 4;"},
       {"int TT = 4, _T = 4;", "int TT = 4, _T = 4;"},
       {"int T = 4 * U;", "int T = 4 * U;"},
       {"x[T] = 4;", "x[T] = 4;"}}};
  Random random(1);
  for (int round = 0; round < 200; ++round) {
    std::string source, expected;
    for (uint64_t count = 1 + random.Below(5); count > 0; --count) {
      const auto& [before, after] = kLines[random.Below(kLines.size())];
      source += std::string(before) + (count > 1 ? "\n" : "");
      expected += std::string(after) + (count > 1 ? "\n" : "");
    }
    const auto variants = Swept(source, {"T=8"});
    ASSERT_EQ(variants.has_value(), source != expected) << source;
    if (variants) EXPECT_EQ(variants->at(0).source, expected);
  }
}

TEST(Sweep, CombinesSweepsAndRejectsMalformedOnes) {
  const std::string source = "A = 1\nB = 2\n";
  const auto variants = Swept(source, {"A=3,4", "B=5,6"}).value();
  ASSERT_EQ(variants.size(), 4U);
  EXPECT_EQ(variants[2].settings, "A=4 B=5");
  EXPECT_EQ(variants[2].source, "A = 4\nB = 5\n");
  for (const char* sweep : {"", "A", "A=", "=1", "A=1,", "A=x", "C=1"})
    EXPECT_FALSE(Swept(source, {sweep})) << sweep;
  EXPECT_FALSE(Swept(source, {"A=1,2,3,4,5", "B=1,2,3,4"}));
}

}  // namespace
}  // namespace warpsmith
