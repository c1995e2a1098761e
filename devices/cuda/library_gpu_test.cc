// Steps of PyTorch's between kernels on a GPU. Runs in cuda_gpu_test; that each routine is right is
// shown by the list of tests/integration/evaluation.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/suite/resolve.h"
#include "devices/cuda/gpu_rig.h"
#include "tests/support/machine_features.h"

namespace warpsmith {
namespace {

using testing::Each;
using testing::Gt;

constexpr int64_t kRows = 1024, kInner = 512, kColumns = 768;

TEST(LibraryOnAGpu, StepsRunBetweenKernelsAndAreTimedBehindTheHold) {
  GpuRig rig(CudaRunnerDevice::Use::kLibrary);
  if (!MachineHasGpu()) GTEST_SKIP() << "this machine has no GPU";
  ASSERT_TRUE(rig.ready()) << rig.why_not().message;
  const int x = rig.Buffer(BufferRole::kInput, Dtype::kFloat32, kRows * kInner);
  const int w = rig.Buffer(BufferRole::kInput, Dtype::kFloat32, kInner * kColumns);
  const int doubled = rig.Buffer(BufferRole::kTemp, Dtype::kFloat32, kRows * kInner);
  const int product = rig.Buffer(BufferRole::kTemp, Dtype::kFloat32, kRows * kColumns);
  const int y = rig.Buffer(BufferRole::kOutput, Dtype::kFloat32, kRows * kColumns);
  auto& buffers = rig.module().plan.buffers;
  for (const int buffer : {x, doubled})
    buffers[static_cast<size_t>(buffer)].shape = {kRows, kInner};
  buffers[static_cast<size_t>(w)].shape = {kInner, kColumns};
  buffers[static_cast<size_t>(product)].shape = {kRows, kColumns};
  const std::vector<float> threes(kRows * kInner, 3), twos(kInner * kColumns, 2);
  rig.CopyIn(threes.data(), rig.lent(x), threes.size() * sizeof(float));
  rig.CopyIn(twos.data(), rig.lent(w), twos.size() * sizeof(float));

  const auto n = [](int64_t count) {
    return ScalarArgument(ParameterType::kInt32, static_cast<int>(count));
  };
  rig.Launch("twice", {kRows * kInner / 256, 1, 1}, {256, 1, 1},
             {BufferArgument(x), BufferArgument(doubled), n(0)});
  rig.module().plan.launches.push_back(
      {.arguments = {BufferArgument(doubled), BufferArgument(w), BufferArgument(product)},
       .op = LibraryOp::kMm});
  rig.Launch("twice", {kRows * kColumns / 256, 1, 1}, {256, 1, 1},
             {BufferArgument(product), BufferArgument(y), n(1)});
  for (const FromRunner& answer :
       {rig.Start("__global__ void twice(const float* x, float* y, int more) {\n"
                  "  const int i = blockIdx.x * blockDim.x + threadIdx.x;\n"
                  "  y[i] = 2 * x[i] + more;\n}"),
        rig.Run()}) {
    const auto* failed = std::get_if<Failed>(&answer);
    ASSERT_EQ(failed, nullptr) << Describe(failed->outcome);
  }
  EXPECT_THAT(rig.Read<float>(y), Each(2 * (2 * 3 * 2 * kInner) + 1));

  ASSERT_TRUE(rig.oracle().Zero(rig.lent(y)));
  const FromRunner timed = rig.Run(true, false, 100);
  const auto* done = std::get_if<Done>(&timed);
  ASSERT_NE(done, nullptr) << Describe(std::get<Failed>(timed).outcome);
  EXPECT_EQ(done->run_us.size(), 100u);
  EXPECT_THAT(done->run_us, Each(Gt(0)));
  EXPECT_THAT(rig.Read<float>(y), Each(2 * (2 * 3 * 2 * kInner) + 1));
}

// All of the device's memory but a little.
std::vector<OracleBuffer> TakeMemory(CudaOracleDevice& device) {
  std::vector<OracleBuffer> taken;
  for (uint64_t bytes = uint64_t{16} << 30; bytes >= uint64_t{64} << 20;) {
    const auto buffer = device.Allocate(bytes, Access::kReadWrite, Placement::kAligned256);
    if (buffer)
      taken.push_back(*buffer);
    else
      bytes /= 2;
  }
  return taken;
}

TEST(LibraryOnAGpu, MemoryThatIsMissingIsTheCandidatesDoingOnlyWhereItsTempsTakeIt) {
  GpuRig rig(CudaRunnerDevice::Use::kLibrary);
  if (!MachineHasGpu()) GTEST_SKIP() << "this machine has no GPU";
  ASSERT_TRUE(rig.ready()) << rig.why_not().message;
  constexpr int64_t kSide = 8192;  // 256 MiB a matrix
  BindBuffers bind;
  std::vector<int> fds;
  const auto lend = [&](BufferRole role, int64_t elements) {
    const int buffer = rig.Buffer(role, Dtype::kFloat32, elements);
    bind.buffers.push_back(rig.lent(buffer).handle);
    fds.push_back(rig.lent(buffer).fd);
    return buffer;
  };
  ResolvedPlan& plan = rig.module().plan;
  ResolvedLaunch step{.op = LibraryOp::kMm};
  for (const BufferRole role : {BufferRole::kInput, BufferRole::kInput, BufferRole::kOutput}) {
    step.arguments.push_back(BufferArgument(lend(role, kSide * kSide)));
    plan.buffers.back().shape = {kSide, kSide};
  }
  plan.launches = {step};
  lend(BufferRole::kTemp, 1);
  const auto bound = [&] {
    FromRunner answer = rig.runner().Ask(rig.module());
    if (std::holds_alternative<Done>(answer)) answer = rig.runner().Ask(bind, fds);
    const auto* failed = std::get_if<Failed>(&answer);
    return failed ? OutcomeLabel(failed->outcome) : "done";
  };
  const std::vector<OracleBuffer> taken = TakeMemory(rig.oracle());
  EXPECT_EQ(bound(), "infrastructure(out_of_memory)");
  plan.buffers.back().shape = {TempLimit(3 * kSide * kSide * 4) / 4};
  EXPECT_EQ(bound(), "resource_error");
  for (const OracleBuffer& buffer : taken) rig.oracle().Release(buffer);
  EXPECT_EQ(bound(), "done");
}

}  // namespace
}  // namespace warpsmith
