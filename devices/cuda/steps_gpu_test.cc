// Runs the steps that only a recording produces on a GPU. tests/gpu/fast_kernels has the same
// features as whole launchers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <numeric>
#include <string>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "devices/cuda/gpu_rig.h"
#include "tests/support/machine_features.h"

namespace warpsmith {
namespace {

constexpr int64_t kStepElements = 256;

std::string StepFailure(const FromRunner& answer) {
  const auto* failed = std::get_if<Failed>(&answer);
  return failed == nullptr ? "" : Describe(failed->outcome);
}

class StepsOnAGpu : public testing::Test {
 protected:
  void SetUp() override {
    if (!MachineHasGpu()) GTEST_SKIP() << "this machine has no GPU";
    ASSERT_TRUE(rig_.ready()) << rig_.why_not().message;
    x_ = rig_.Buffer(BufferRole::kInput, Dtype::kInt32, kStepElements);
    y_ = rig_.Buffer(BufferRole::kOutput, Dtype::kInt32, kStepElements, Placement::kAligned256,
                     true);
    std::vector<int> values(kStepElements);
    std::iota(values.begin(), values.end(), 0);
    rig_.CopyIn(values.data(), rig_.lent(x_), values.size() * sizeof(int));
  }

  std::vector<ResolvedLaunch>& steps() { return rig_.module().plan.launches; }

  // Runs the plan once, and then timed. Both runs must give the same output.
  std::vector<int> RunBothWays(const std::string& code) {
    EXPECT_EQ(StepFailure(rig_.Start(code)), "");
    EXPECT_EQ(StepFailure(rig_.Run()), "");
    std::vector<int> output = rig_.Read<int>(y_);
    EXPECT_EQ(StepFailure(rig_.Run(true, false, 3)), "");
    EXPECT_EQ(rig_.Read<int>(y_), output);
    return output;
  }

  GpuRig rig_;
  int x_ = 0;
  int y_ = 0;
};

TEST_F(StepsOnAGpu, TransfersRunBehindTheHold) {
  const auto at = [](int buffer, int64_t element) {
    return ResolvedArgument{
        .buffer = buffer, .type = ParameterType::kPointer, .offset = 4 * element};
  };
  const ResolvedArgument ones = ScalarArgument(ParameterType::kUint8, uint8_t{0xff});
  const ResolvedArgument data{.type = ParameterType::kAggregate,
                              .aggregate = std::string("\7\0\0\0\11\0\0\0", 8)};
  steps() = {
      {.arguments = {at(y_, 0), ones},
       .kind = StepKind::kMemset,
       .transfer = {.bytes = 4, .rows = 2, .destination_pitch = 12}},
      {.arguments = {at(y_, 1), at(x_, 10)},
       .kind = StepKind::kCopy,
       .transfer = {.bytes = 4, .rows = 2, .destination_pitch = 12, .source_pitch = 20}},
      {.arguments = {at(y_, 2), at(x_, 30)}, .kind = StepKind::kCopy, .transfer = {.bytes = 4}},
      {.arguments = {at(-1, 1), data},
       .kind = StepKind::kUpload,
       .transfer = {.bytes = 8, .symbol = "table"}}};
  rig_.Launch("k", {1, 1, 1}, {1, 1, 1}, {at(y_, 5), BufferArgument(-1)});
  const std::vector<int> y = RunBothWays(
      "__constant__ int table[3];\n"
      "static __global__ void k(int* y, int* none) { *y = none ? 0 : table[1] * table[2]; }");
  EXPECT_THAT(std::vector(y.begin(), y.begin() + 7),
              testing::ElementsAre(-1, 10, 30, -1, 15, 63, 0));
}

TEST_F(StepsOnAGpu, ACooperativeGridSynchronizes) {
  rig_.Launch("k", {8, 1, 1}, {32, 1, 1}, {BufferArgument(x_), BufferArgument(y_)});
  steps().back().cooperative = true;
  steps().back().carveout_percent = 50;
  const std::vector<int> y = RunBothWays(R"(#include <cooperative_groups.h>
__global__ void k(const int* x, int* y) {
  const auto grid = cooperative_groups::this_grid();
  atomicAdd(y, x[grid.thread_rank()]);
  grid.sync();
  if (grid.thread_rank() > 0) y[grid.thread_rank()] = *(volatile int*)y;
})");
  EXPECT_THAT(y, testing::Each(kStepElements * (kStepElements - 1) / 2));
}

TEST_F(StepsOnAGpu, ACooperativeGridThatDoesNotFitIsALaunchError) {
  rig_.Launch("k", {1 << 20, 1, 1}, {1024, 1, 1}, {BufferArgument(y_)});
  steps().back().cooperative = true;
  ASSERT_EQ(StepFailure(rig_.Start("__global__ void k(int* y) {}")), "");
  EXPECT_THAT(StepFailure(rig_.Run()), testing::HasSubstr("COOPERATIVE_LAUNCH_TOO_LARGE"));
}

TEST_F(StepsOnAGpu, TimesAPlanThatIsLongerThanTheLaunchQueue) {
  constexpr int kSteps = 8192;
  for (int i = 0; i < kSteps; ++i)
    rig_.Launch("k", {1, 1, 1}, {kStepElements, 1, 1}, {BufferArgument(y_)});
  EXPECT_THAT(RunBothWays("__global__ void k(int* y) { ++y[threadIdx.x]; }"),
              testing::Each(kSteps));
}

}  // namespace
}  // namespace warpsmith
