#include "common/model/outcomes/profile_text.h"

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

std::string TextOfStepOn(DeviceKind kind, double us, double bytes, double flops = 0) {
  Evaluation evaluation;
  evaluation.device.kind = kind;
  evaluation.profile =
      Profile{.steps = {{.name = "k", .count = 1, .us = us, .bytes = bytes, .flops = flops}},
              .peak_bytes_per_s = 10e9,
              .peak_flops_per_s = 100e9};
  return ProfileText(evaluation);
}

TEST(ProfileText, BlamesNoPeakForAStepThatIsTooShortToTime) {
  using ::testing::HasSubstr;
  EXPECT_THAT(
      TextOfStepOn(DeviceKind::kHost, 0.01, 1400),
      HasSubstr("too short to time\n  work: 0.0014 MB of buffers\n  limit: the fixed cost"));
  EXPECT_THAT(TextOfStepOn(DeviceKind::kHost, 3, 3e4), HasSubstr("limit: the fixed cost"));
  EXPECT_THAT(TextOfStepOn(DeviceKind::kCuda, 3, 3e4), HasSubstr("limit: memory bandwidth"));
}

TEST(ProfileText, ShowsNoRateFarAboveAPeak) {
  using ::testing::HasSubstr;
  for (const DeviceKind kind : {DeviceKind::kHost, DeviceKind::kCuda}) {
    EXPECT_THAT(TextOfStepOn(kind, 100, 2e6), HasSubstr("2 MB of buffers\n  limit: unknown"));
    EXPECT_THAT(TextOfStepOn(kind, 100, 1e5, 2e7), HasSubstr("20 MFLOP; roofline bound 10.0 us"));
    EXPECT_THAT(TextOfStepOn(kind, 100, 1.1e6), HasSubstr("(110 % of peak)"));
  }
}

TEST(ProfileText, PrefersTheCountersOfAGpu) {
  EXPECT_THAT(
      TextOfSteps({{.name = "k", .count = 1, .us = 100}}, {{.kernel = "k", .tensor_share = 0.7}}),
      ::testing::HasSubstr("limit: tensor-core-bound"));
}

}  // namespace
}  // namespace warpsmith
