#include "tools/warpsmith/evaluation/kernels.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

DeviceFacts H200() {
  return {.kind = DeviceKind::kCuda,
          .architecture = "sm_90a",
          .sm_count = 132,
          .max_shared_bytes = 227 << 10,
          .reserved_shared_bytes = 1 << 10};
}

ResolvedLaunch Launch(uint32_t threads, uint32_t shared = 0) {
  return {.block = {threads, 1, 1}, .shared_bytes = shared};
}

KernelInfo Kernel(int registers, int shared = 0) {
  return {.name = "k", .registers = registers, .static_shared_bytes = shared};
}

TEST(Occupancy, IsUnknownWhereADeviceHasNoSuchThing) {
  const DeviceFacts host{.kind = DeviceKind::kHost, .architecture = "x86_64"};
  EXPECT_EQ(OccupancyOf(Kernel(32), Launch(256), host).share, 0);
  EXPECT_EQ(OccupancyOf(Kernel(-1), Launch(256), H200()).share, 0);
}

TEST(Occupancy, SaysWhatKeepsAnSmFromMore) {
  const auto is = [](const Occupancy& occupancy, double share, const char* by) {
    EXPECT_DOUBLE_EQ(occupancy.share, share);
    EXPECT_EQ(occupancy.held_down_by, by);
  };
  is(OccupancyOf(Kernel(32), Launch(256), H200()), 1, "");
  is(OccupancyOf(Kernel(168), Launch(256), H200()), 0.125, "registers");
  is(OccupancyOf(Kernel(32, 1 << 10), Launch(256, 99 << 10), H200()), 0.25, "shared memory");
  is(OccupancyOf(Kernel(32), Launch(32), H200()), 0.5, "blocks");
  is(OccupancyOf(Kernel(24), Launch(768), H200()), 0.75, "threads per block");
}

TEST(Kernels, EachLaunchIsShownAsItIsOnTheLongestTimedCase) {
  JudgedCandidate judged;
  judged.candidate =
      "/* warpsmith\nlaunches:\n  - {kernel: k, grid: 1, block: n, shared: 4 * n, args: y}\n*/\n";
  judged.task.outputs = {{.name = "y", .shape = {"n"}}};
  const Case small{CaseRole::kTrain, {{"n", 32}}}, large{CaseRole::kHoldout, {{"n", 512}}};
  judged.task.cuda_cases = {small, large};
  judged.evaluation.device = H200();
  judged.evaluation.kernels = {Kernel(40, 128)};
  judged.evaluation.kernels[0].parameters = {ParameterType::kPointer};
  judged.evaluation.outcome = Correct{.measurements = {{.timed_case = small, .candidate_us = 1},
                                                       {.timed_case = large, .candidate_us = 9}}};
  EXPECT_THAT(ShowKernels(judged), testing::ContainsRegex("k +512 +40 +- +2176 +75 % +registers"));
  judged.candidate = "";  // a record that does not hold it
  EXPECT_THAT(ShowKernels(judged), testing::ContainsRegex("k +- +40 +- +128 +-"));
  judged.evaluation.kernels.clear();
  EXPECT_EQ(ShowKernels(judged), "");
}

}  // namespace
}  // namespace warpsmith
