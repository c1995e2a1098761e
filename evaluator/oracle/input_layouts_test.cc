// Strided and optional inputs in the oracle.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/support/oracle_suites.h"

namespace warpsmith {
namespace {

std::string PaddedRowsTask(const std::string& bias_type = "Optional[Tensor]",
                           const std::string& sum = "y + bias") {
  return fmt::format(
      "    inputs:\n      x: {{dtype: float32, shape: [m, n], strides: [n + 3, 1]}}\n"
      "      bias: {{dtype: float32, shape: [m], present: has_bias}}\n"
      "    outputs: {{y: {{dtype: float32, shape: [m], rtol: 1e-5}}}}\n"
      "    reference: |\n      def reference(x: Tensor, bias: {}) -> Tensor:\n"
      "          y = x.amax(-1) * x.stride(0)\n"
      "          return y if bias is None else {}\n"
      "    cases:\n      train: [{{m: 8, n: 16, has_bias: 0}}, {{m: 16, n: 32, has_bias: 1}}]\n"
      "      edge: [{{m: 3, n: 5, has_bias: 0}}, {{m: 3, n: 7, has_bias: 1}}]\n",
      bias_type, sum);
}

struct PaddedRowsMistakes {
  int64_t padding = 3;
  int64_t overread = 0;
  bool assumes_unsorted_without_bias = false;
};

std::string PaddedRowsLabel(const PaddedRowsMistakes& mistakes, Depth depth = Depth::kVerify) {
  const auto kernel = Honest([mistakes](const FakeRun& run) {
    const int64_t m = run.plan.buffers[0].shape[0], n = run.plan.buffers[0].shape[1];
    const bool has_bias = !run.plan.buffers[1].absent;
    for (int64_t row = 0; row < m; ++row) {
      const float* x = run.floats(0) + row * (n + mistakes.padding);
      const float largest = *std::max_element(x, x + n + (row + 1 < m ? mistakes.overread : 0));
      run.floats(2)[row] =
          largest * static_cast<float>(n + 3) + (has_bias ? run.floats(1)[row] : 0);
      if (mistakes.assumes_unsorted_without_bias && !has_bias && n > 8 && std::is_sorted(x, x + n))
        run.floats(2)[row] = 0;
    }
  });
  OracleUnderTest oracle;
  return oracle.Label(ParseTask(PaddedRowsTask()).value(), kernel, depth, SingleBlock());
}

TEST(InputLayouts, ReachTheReferenceAndTheKernelAlike) {
  EXPECT_EQ(LintText(PaddedRowsTask()), "");
  EXPECT_EQ(PaddedRowsLabel({}), "correct");
  EXPECT_EQ(PaddedRowsLabel({}, Depth::kScreen), "correct");
  EXPECT_EQ(PaddedRowsLabel({.padding = 0}), "wrong_output");
}

TEST(InputLayouts, GapsHoldPoison) { EXPECT_EQ(PaddedRowsLabel({.overread = 1}), "wrong_output"); }

TEST(InputLayouts, InputPatternsAlsoRunWhereAnInputIsOmitted) {
  EXPECT_EQ(PaddedRowsLabel({.assumes_unsorted_without_bias = true}), "wrong_output");
}

TEST(InputLayouts, AnOptionalInputNeedsAnOptionalParameterAndMustMatter) {
  EXPECT_THAT(LintText(PaddedRowsTask("Tensor")),
              testing::HasSubstr("write `bias: Optional[Tensor]`"));
  EXPECT_THAT(LintText(PaddedRowsTask("Optional[Tensor]", "y + 1")),
              testing::HasSubstr("the outputs do not depend on input `bias`"));
}

}  // namespace
}  // namespace warpsmith
