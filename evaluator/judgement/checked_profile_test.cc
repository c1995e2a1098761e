#include "evaluator/judgement/checked_profile.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>

namespace warpsmith {
namespace {

using testing::HasSubstr;

const Case kCase = {CaseRole::kTrain, {{"rows", 64}}};
const std::vector<std::string> kKernels = {"k<8>", "k<8>"};

KernelProfile Sound() {
  return {.kernel = "",
          .us = 20,
          .occupancy = 0.5,
          .read_bytes = 4096,
          .written_bytes = 0,
          .memory_share = 0.61,
          .l2_hit_share = 0.4,
          .tensor_share = 0,
          .issue_share = 0.2};
}

TEST(CheckedProfile, FiguresThatCannotBeAreUnknownAndTheOthersStay) {
  for (const double impossible : std::vector<double>{NAN, INFINITY, -0.5, 7}) {
    KernelProfile lie = Sound();
    lie.occupancy = lie.tensor_share = impossible;
    const Profile profile = CheckedProfile(kCase, kKernels, {{Sound(), lie}, ""}, 100);
    ASSERT_EQ(profile.kernels.size(), 2u);
    EXPECT_EQ(profile.kernels[1].occupancy, -1) << impossible;
    EXPECT_EQ(profile.kernels[1].tensor_share, -1) << impossible;
    EXPECT_EQ(profile.kernels[1].memory_share, 0.61);
    EXPECT_EQ(profile.kernels[0].occupancy, 0.5);
  }
  KernelProfile longer = Sound();
  longer.us = 101;
  longer.read_bytes = 1e300;
  const Profile profile = CheckedProfile(kCase, kKernels, {{longer, Sound()}, ""}, 100);
  EXPECT_EQ(profile.kernels[0].us, -1) << "it took longer than the wait for it";
  EXPECT_EQ(profile.kernels[0].read_bytes, -1);
}

TEST(CheckedProfile, NamesAreThePlansWhateverTheRunnerSays) {
  KernelProfile named = Sound();
  named.kernel = std::string(1 << 20, 'x');
  const Profile profile = CheckedProfile(kCase, kKernels, {{named, named}, ""}, 100);
  EXPECT_EQ(profile.kernels[0].kernel, "k<8>");
  EXPECT_EQ(profile.profiled_case, kCase);
  EXPECT_EQ(profile.unavailable, "");
}

TEST(CheckedProfile, AnotherNumberOfLaunchesSaysNothing) {
  for (size_t told : {0, 1, 3, 100'000}) {
    const Profile profile =
        CheckedProfile(kCase, kKernels, {std::vector<KernelProfile>(told, Sound()), ""}, 100);
    EXPECT_TRUE(profile.kernels.empty());
    EXPECT_THAT(profile.unavailable, HasSubstr("and the plan has 2"));
  }
}

TEST(CheckedProfile, AReasonIsPassedOnAndCut) {
  EXPECT_EQ(CheckedProfile(kCase, kKernels, {{}, "no CUPTI"}, 100).unavailable, "no CUPTI");
  const Profiled flood{{}, std::string(1 << 20, 'x')};
  EXPECT_LE(CheckedProfile(kCase, kKernels, flood, 100).unavailable.size(), 500u);
}

TEST(CheckedProfile, ALittleMoreThanEverythingIsEverything) {
  KernelProfile busy = Sound();
  busy.memory_share = 1.02;
  EXPECT_EQ(CheckedProfile(kCase, kKernels, {{busy, busy}, ""}, 100).kernels[0].memory_share, 1);
}

}  // namespace
}  // namespace warpsmith
