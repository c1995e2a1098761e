// The prelude on the host device: what a CPU can do has the results of plain C++ (and of a GPU,
// where the same kernels run), and the rest is refused by name.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "devices/host/test_lane.h"
#include "tests/support/prelude_kernels.h"
#include "tests/support/prelude_page.h"

namespace warpsmith {
namespace {

using testing::AnyOf;
using testing::HasSubstr;

void ExpectRefused(const std::string& candidate) {
  const Outcome outcome = CompileOutcome(candidate);
  const auto* rejected = std::get_if<Rejected>(&outcome);
  ASSERT_NE(rejected, nullptr) << Describe(outcome) << candidate;
  EXPECT_THAT(rejected->why, HasSubstr("unsupported on the host device: "));
  EXPECT_THAT(rejected->why,
              AnyOf(HasSubstr("warpsmith/mma.cuh"), HasSubstr("warpsmith/bulk.cuh")));
}

TEST(HostPrelude, ComputesWhatPlainCodeDoes) {
  for (const PreludeKernel& kernel : PreludeKernels()) {
    SCOPED_TRACE(kernel.name);
    if (kernel.needs_gpu) {
      ExpectRefused(CandidateOf(kernel));
      continue;
    }
    TestLane lane;
    lane.Floats("x", PreludeInput());
    lane.Output("y", Dtype::kFloat32, static_cast<int64_t>(kernel.expected.size()));
    const Outcome outcome = lane.Run(CandidateOf(kernel));
    ASSERT_TRUE(IsCorrect(outcome)) << Describe(outcome);
    EXPECT_EQ(lane.Floats("y"), kernel.expected);
  }
}

TEST(HostPrelude, TakesThePagesExamplesOrSaysWhatItLacks) {
  for (const PreludeExample& example : PreludeExamples(WARPSMITH_PRELUDE_PAGE)) {
    if (example.needs_gpu) {
      ExpectRefused(example.candidate);
    } else {
      const Outcome outcome = CompileOutcome(example.candidate);
      EXPECT_TRUE(IsCorrect(outcome)) << Describe(outcome) << example.candidate;
    }
  }
}

// The host device says that it is sm_90: what is guarded for older ones, or for none, is left out.
TEST(HostPrelude, CodeForOneArchitectureIsTakenOrRefusedByName) {
  const auto guarded = [](const std::string& code) {
    return CandidateText("k", "1", "1", "y",
                         "__global__ void k(float* y) {\n#if __CUDA_ARCH__ >= 800\n" + code +
                             "\n#else\n  y[0] = 1;\n#endif\n}");
  };
  TestLane lane;
  lane.Output("y", Dtype::kFloat32, 1);
  ASSERT_TRUE(IsCorrect(lane.Run(guarded("y[0] = 2;"))));
  EXPECT_EQ(lane.Floats("y"), std::vector<float>{2});
  const Outcome outcome =
      CompileOutcome(guarded("asm(\"mov.f32 %0, 0f3F800000;\" : \"=f\"(y[0]));"));
  const auto* rejected = std::get_if<Rejected>(&outcome);
  ASSERT_NE(rejected, nullptr) << Describe(outcome);
  EXPECT_THAT(rejected->why, HasSubstr("inline PTX"));
}

}  // namespace
}  // namespace warpsmith
