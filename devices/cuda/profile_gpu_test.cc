// Profiles on a GPU, of kernels whose work is known.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>

#include "devices/cuda/device_facts.h"
#include "devices/cuda/gpu_rig.h"
#include "tests/support/machine_features.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

constexpr const char* kProfiledCopy =
    "__global__ void copy(const float4* x, float4* y, long long n) {\n"
    "  for (long long i = blockIdx.x * (long long)blockDim.x + threadIdx.x; i < n;\n"
    "       i += (long long)gridDim.x * blockDim.x) y[i] = x[i];\n}";

// Two buffers of `bytes`, and `launches` copies of one into the other.
struct Copying {
  Copying(CudaRunnerDevice::Use use, int64_t bytes, int launches = 1) : rig(use) {
    if (!rig.ready()) return;
    const int x = rig.Buffer(BufferRole::kInput, Dtype::kFloat32, bytes / 4);
    const int y = rig.Buffer(BufferRole::kOutput, Dtype::kFloat32, bytes / 4);
    for (int i = 0; i < launches; ++i)
      rig.Launch("copy", {static_cast<uint32_t>(rig.oracle().facts().sm_count) * 8, 1, 1},
                 {512, 1, 1},
                 {BufferArgument(x), BufferArgument(y),
                  ScalarArgument(ParameterType::kInt64, bytes / 16)});
    started = std::holds_alternative<Done>(rig.Start(kProfiledCopy));
  }
  Profiled Profile() {
    const FromRunner answer = rig.runner().Ask(ProfilePlan{0});
    const auto* profiled = std::get_if<Profiled>(&answer);
    return profiled == nullptr ? Profiled{.unavailable = "another answer"} : *profiled;
  }

  GpuRig rig;
  bool started = false;
};

class CudaProfile : public testing::Test {
 protected:
  void SetUp() override {
    if (!MachineHasGpu()) GTEST_SKIP() << "this machine has no GPU";
  }
};

TEST_F(CudaProfile, ARunnerThatTimesReadsNoCounters) {
  Copying copying(CudaRunnerDevice::Use::kRuns, 1 << 20);
  ASSERT_TRUE(copying.started) << copying.rig.why_not().message;
  EXPECT_THAT(copying.Profile().unavailable, HasSubstr("no profiling runner"));
}

TEST_F(CudaProfile, TimesAgreeWithEventsFromTwentyMicrosecondsOn) {
  for (const int64_t megabytes : {64, 256}) {
    Copying timed(CudaRunnerDevice::Use::kRuns, megabytes << 20);
    ASSERT_TRUE(timed.started) << timed.rig.why_not().message;
    const FromRunner answer = timed.rig.Run(true, false, 15);
    ASSERT_TRUE(std::holds_alternative<Done>(answer));
    std::vector<double> us = std::get<Done>(answer).run_us;
    std::sort(us.begin(), us.end());
    const double event_us = us[us.size() / 2];
    ASSERT_GT(event_us, 20);

    Copying counted(CudaRunnerDevice::Use::kProfiles, megabytes << 20);
    ASSERT_TRUE(counted.started) << counted.rig.why_not().message;
    const Profiled profiled = counted.Profile();
    ASSERT_EQ(profiled.kernels.size(), 1u) << profiled.unavailable;
    fmt::print("copy of {} MiB: {:.2f} us by events, {:.2f} us by CUPTI\n", megabytes, event_us,
               profiled.kernels[0].us);
    // Between two events there is also the way to the kernel and back.
    EXPECT_LT(profiled.kernels[0].us, 1.02 * event_us + 0.5);
    EXPECT_GT(profiled.kernels[0].us, 0.98 * event_us - 4);
  }
}

TEST_F(CudaProfile, ACopyMovesItsBytesOnceInEachLaunch) {
  const int64_t bytes = 256 << 20;
  Copying copying(CudaRunnerDevice::Use::kProfiles, bytes, 3);
  ASSERT_TRUE(copying.started) << copying.rig.why_not().message;
  const Profiled profiled = copying.Profile();
  if (profiled.unavailable.find("NVreg_RestrictProfilingToAdminUsers") != std::string::npos) {
    EXPECT_EQ(profiled.kernels.size(), 3u) << "times need no privilege";
    GTEST_SKIP() << profiled.unavailable;
  }
  ASSERT_EQ(profiled.unavailable, "");
  ASSERT_EQ(profiled.kernels.size(), 3u);
  const double l2_bytes = static_cast<double>(copying.rig.oracle().facts().l2_bytes);
  for (const KernelProfile& k : profiled.kernels) {
    fmt::print(
        "{:.1f} us, occupancy {:.2f}, read {:.1f} MB, written {:.1f} MB, memory {:.2f}, L2 "
        "hits {:.2f}, tensor cores {:.2f}, issue {:.2f}\n",
        k.us, k.occupancy, k.read_bytes / 1e6, k.written_bytes / 1e6, k.memory_share,
        k.l2_hit_share, k.tensor_share, k.issue_share);
    // What the launch before left in L2 need not be read; what this one wrote may still lie there.
    EXPECT_GT(k.read_bytes, bytes - l2_bytes);
    EXPECT_LT(k.read_bytes, 1.1 * bytes);
    EXPECT_GT(k.written_bytes, bytes - 2 * l2_bytes);
    EXPECT_LT(k.written_bytes, 1.1 * bytes + l2_bytes);
    EXPECT_GT(k.memory_share, 0.5);
    EXPECT_GT(k.occupancy, 0.5);
    EXPECT_LE(k.occupancy, 1.01);
    EXPECT_GE(k.l2_hit_share, 0);
    EXPECT_LE(k.l2_hit_share, 1);
    EXPECT_EQ(k.tensor_share, 0);
    EXPECT_GT(k.issue_share, 0);
  }
}

TEST_F(CudaProfile, AKernelThatFaultsUnderTheProfilerIsTold) {
  GpuRig rig(CudaRunnerDevice::Use::kProfiles);
  ASSERT_TRUE(rig.ready()) << rig.why_not().message;
  const int y = rig.Buffer(BufferRole::kOutput, Dtype::kFloat32, 64);
  rig.Launch("k", {1, 1, 1}, {1, 1, 1}, {BufferArgument(y)});
  ASSERT_TRUE(std::holds_alternative<Done>(rig.Start("__global__ void k(float* y) { __trap(); }")));
  const FromRunner answer = rig.runner().Ask(ProfilePlan{0});
  ASSERT_TRUE(std::holds_alternative<Profiled>(answer));
  EXPECT_THAT(std::get<Profiled>(answer).unavailable, HasSubstr("CUDA_ERROR"));
}

}  // namespace
}  // namespace warpsmith
