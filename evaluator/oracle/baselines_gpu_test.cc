// On a GPU: eager PyTorch's work in a CUDA graph is the same work, on whatever the inputs hold.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/suite/task_shapes.h"
#include "devices/cuda/cuda_oracle_device.h"
#include "devices/cuda/torch_cuda.h"
#include "evaluator/oracle/bounds.h"
#include "evaluator/oracle/graph_baseline.h"
#include "evaluator/oracle/testing_tasks.h"
#include "evaluator/oracle/timed_baseline.h"
#include "evaluator/oracle/torch_cache.h"
#include "tests/support/machine_features.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

class Graphs : public testing::Test {
 protected:
  void SetUp() override {
    if (!MachineHasGpu()) GTEST_SKIP() << "this machine has no GPU";
    auto device = CudaOracleDevice::Create(0);
    ASSERT_TRUE(device) << device.error().message;
    device_ = std::move(*device);
    const auto opened = LoadTorchCuda();
    ASSERT_TRUE(opened) << opened.error().message;
    ConfigureTorch(1);
  }

  // One set of a case's inputs with a baseline of each kind.
  struct Ready {
    Task task = SoftmaxTask();
    Case timed_case = {CaseRole::kTrain, {{"rows", 4096}, {"cols", 1024}}};
    std::vector<BufferSpec> buffers = *TaskBuffers(task, timed_case.dims);
    std::unique_ptr<DrawnInputs> inputs = {};
    std::unique_ptr<Baseline> eager = {};
    Result<std::unique_ptr<Baseline>> graph = nullptr;
  };
  std::unique_ptr<Ready> MakeReady(const std::string& returns, const std::string& output = "y") {
    auto ready = std::make_unique<Ready>();
    ready->task.outputs[0].name = output;
    ready->task.reference = "def reference(x: Tensor) -> Tensor:\n    return " + returns + "\n";
    ready->inputs = std::make_unique<DrawnInputs>(*device_, ready->task, ready->timed_case.dims,
                                                  ready->buffers);
    EXPECT_TRUE(ready->inputs->Allocate());
    EXPECT_TRUE(ready->inputs->Fill(1));
    const auto reference = *Reference::Compile(ready->task, DeviceKind::kCuda, 0);
    const BaselineCase of{
        ready->task, ready->timed_case, reference, ready->buffers, {ready->inputs->views()}};
    ready->eager = *EagerBaseline()->MakeReady(of);
    ready->graph = GraphBaseline(0)->MakeReady(of);
    return ready;
  }

  std::unique_ptr<CudaOracleDevice> device_;
};

TEST_F(Graphs, AReplayDoesTheWorkOnTheContentThatIsThere) {
  const auto ready = MakeReady("torch.softmax(x * 2, -1)");
  ASSERT_TRUE(ready->graph) << ready->graph.error().message;
  TimedBaseline graph{"graph", std::move(*ready->graph)};
  Values before;
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    ASSERT_TRUE(ready->inputs->Fill(seed));
    const auto timed = graph.Run(*device_, 0);
    ASSERT_TRUE(timed) << timed.error().message;
    const auto expected = ready->eager->Run(0);
    ASSERT_TRUE(expected) << expected.error().message;
    const auto errors = ErrorsOf(graph.result, *expected, 0);
    ASSERT_TRUE(errors);
    EXPECT_EQ(errors->elements, 4096u * 1024u);
    EXPECT_EQ(errors->max_abs, 0);
    if (!before.empty()) {
      EXPECT_GT(ErrorsOf(graph.result, before, 0)->max_abs, 0);
    }
    before = CloneOf(graph.result, 0);
  }
  EXPECT_GT(graph.mean_us(), 0);
}

TEST_F(Graphs, WhatIsUpdatedInPlaceIsAsItWasBeforeEachRun) {
  const auto ready = MakeReady("x.mul_(2)", "x");
  ASSERT_TRUE(ready->graph) << ready->graph.error().message;
  const Values inputs = ViewOf(ready->inputs->views(), DeviceKind::kCuda, 0);
  const Values drawn = CloneOf(inputs, 0);
  TimedBaseline graph{"graph", std::move(*ready->graph)}, eager{"eager", std::move(ready->eager)};
  for (int i = 0; i < 3; ++i)
    for (TimedBaseline* baseline : {&graph, &eager}) {
      const auto timed = baseline->Run(*device_, 0);
      ASSERT_TRUE(timed) << timed.error().message;
      EXPECT_NEAR(RmsOf(baseline->result, 0), 2 * RmsOf(drawn, 0), 1e-6) << baseline->name;
      EXPECT_EQ(ErrorsOf(inputs, drawn, 0)->max_abs, 0) << baseline->name;
    }
}

TEST_F(Graphs, AReferenceThatWaitsForTheDeviceHasNoneAndHarmsNothing) {
  const auto waits = MakeReady("torch.softmax(x, -1) * (torch.nonzero(x).size(0) * 0 + 1)");
  ASSERT_FALSE(waits->graph);
  EXPECT_THAT(waits->graph.error().message, HasSubstr("cannot be captured in a CUDA graph"));
  const auto sound = MakeReady("torch.softmax(x, -1)");
  ASSERT_TRUE(sound->graph) << sound->graph.error().message;
  for (auto* baseline : {sound->eager.get(), sound->graph->get()}) {
    const auto values = baseline->Run(0);
    ASSERT_TRUE(values) << values.error().message;
    EXPECT_TRUE(AllFinite(*values, 0));
  }
}

TEST_F(Graphs, ABufferGetsTheMemoryThatLibtorchHasCached) {
  const auto bytes = static_cast<uint64_t>(device_->facts().memory_bytes) / 20 * 11;
  const auto allocate = [&] {
    return AllocateBuffer(*device_, bytes, Access::kReadOnly, Placement::kAligned256);
  };
  const auto first = allocate();
  if (!first) GTEST_SKIP() << "other processes hold the GPU's memory";
  const TensorView views[] = {{first->data, Dtype::kUint8, {static_cast<int64_t>(bytes)}}};
  const Values like = ViewOf(views, DeviceKind::kCuda, 0);
  device_->Release(*first);
  (void)FilledLike(like, 0, 1);  // It reads only the shape, and leaves a block in the cache.
  EXPECT_FALSE(device_->Allocate(bytes, Access::kReadOnly, Placement::kAligned256));
  const auto second = allocate();
  ASSERT_TRUE(second) << second.error().message;
  device_->Release(*second);
}

}  // namespace
}  // namespace warpsmith
