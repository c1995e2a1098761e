// Every function of the prelude on a GPU, beside plain C++. Runs in cuda_gpu_test.
#include <gtest/gtest.h>

#include "common/model/outcomes/outcome.h"
#include "devices/cuda/gpu_rig.h"
#include "tests/support/machine_features.h"
#include "tests/support/prelude_kernels.h"

namespace warpsmith {
namespace {

TEST(PreludeOnAGpu, ComputesWhatPlainCodeDoes) {
  for (const PreludeKernel& kernel : PreludeKernels()) {
    SCOPED_TRACE(kernel.name);
    GpuRig rig;
    if (!MachineHasGpu()) GTEST_SKIP() << "this machine has no GPU";
    ASSERT_TRUE(rig.ready()) << rig.why_not().message;
    const PreludeValues input = PreludeInput();
    const int x =
        rig.Buffer(BufferRole::kInput, Dtype::kFloat32, static_cast<int64_t>(input.size()));
    const int y = rig.Buffer(BufferRole::kOutput, Dtype::kFloat32,
                             static_cast<int64_t>(kernel.expected.size()));
    rig.CopyIn(input.data(), rig.lent(x), input.size() * sizeof(float));
    rig.Launch("k", {1, 1, 1}, {kernel.threads, 1, 1}, {BufferArgument(x), BufferArgument(y)});
    for (const FromRunner& answer : {rig.Start(kernel.code), rig.Run(false, true)}) {
      const auto* failed = std::get_if<Failed>(&answer);
      ASSERT_EQ(failed, nullptr) << Describe(failed->outcome);
    }
    EXPECT_EQ(rig.Read<float>(y), kernel.expected);
  }
}

}  // namespace
}  // namespace warpsmith
