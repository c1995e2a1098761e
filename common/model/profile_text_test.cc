#include "common/model/profile_text.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

std::string TextOfSteps(std::vector<StepProfile> steps, std::vector<KernelProfile> counters = {}) {
  return ProfileText({.profile = Profile{.kernels = std::move(counters),
                                         .steps = std::move(steps),
                                         .peak_bytes_per_s = 10e9,
                                         .peak_flops_per_s = 100e9}});
}

TEST(ProfileText, NamesEachStepsShareAndTheNearerRoofline) {
  const std::string text = TextOfSteps(
      {{.name = "mm", .library = true, .count = 1, .us = 300, .bytes = 1e5, .flops = 24e6},
       {.name = "relu", .count = 1, .us = 100, .bytes = 9e5}});
  for (const char* part :
       {"mm (PyTorch): 300.0 us, 75 % of the time", "80.0 GFLOP/s (80 % of peak)",
        "roofline bound 240.0 us\n  limit: arithmetic",
        "roofline bound 90.0 us\n  limit: memory bandwidth"})
    EXPECT_THAT(text, ::testing::HasSubstr(part));
}

TEST(ProfileText, BlamesScalarCodeOnlyIfItsArithmeticIsScalar) {
  StepProfile step{.name = "k", .count = 1, .us = 1000, .flops = 1e6, .why_scalar = "of a barrier"};
  step.work = LaunchWork{.scalar_flops = 1e6, .accessed_bytes = 8e6};
  EXPECT_THAT(TextOfSteps({step}), ::testing::HasSubstr("because of a barrier; 0 % of its"));
  EXPECT_THAT(TextOfSteps({step}), ::testing::HasSubstr("limit: scalar code"));
  step.work = LaunchWork{.vector_flops = 1e6, .accessed_bytes = 8e6};
  EXPECT_THAT(TextOfSteps({step}), ::testing::HasSubstr("limit: loads and stores"));
  step.flops = 0;
  step.work = LaunchWork{.accessed_bytes = 8e6};
  EXPECT_THAT(TextOfSteps({step}), ::testing::HasSubstr("since it does no arithmetic"));
}

TEST(ProfileText, PrefersTheCountersOfAGpu) {
  EXPECT_THAT(
      TextOfSteps({{.name = "k", .count = 1, .us = 100}}, {{.kernel = "k", .tensor_share = 0.7}}),
      ::testing::HasSubstr("limit: tensor-core-bound"));
}

}  // namespace
}  // namespace warpsmith
