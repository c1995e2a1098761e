// The evaluator on machines whose /dev, /proc and /sys are mocks, with testing/fake_child.cc.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "evaluator/shell/process_evaluator.h"

namespace warpsmith {
namespace {

class MockNode : public testing::Test {
 protected:
  void SetUp() override {
    for (const char* name : {"CUDA_VISIBLE_DEVICES", "NVIDIA_VISIBLE_DEVICES"}) ::unsetenv(name);
    for (const char* part : {"compiler", "oracle", "runner"})
      std::filesystem::create_symlink(ProgramDirectory() / "worker_fake_child",
                                      root_.path() / part);
  }
  void TearDown() override { ::unsetenv("FAKE_NO_DEVICE"); }

  void Put(const std::string& path, const std::string& text) {
    ASSERT_TRUE(WriteFileAtomically(root_.path() / path, text + "\n", Sync::kNo));
  }
  void AddGpuNodes(int count) {
    for (int index = 0; index < count; ++index) Put("dev/nvidia" + std::to_string(index), "");
  }
  void LimitCgroup(const std::string& file, const std::string& value) {
    Put("proc/self/cgroup", "0::/");
    Put("proc/self/mountinfo", "35 24 0:30 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw");
    Put("sys/fs/cgroup/" + file, value);
  }

  [[nodiscard]] std::vector<int> OpenedGpus(NodeShare share) {
    options_.node_share = share;
    std::vector<int> indices;
    for (const DeviceFacts& device : (*ProcessEvaluator::Start(options_))->Devices())
      indices.push_back(device.index);
    return indices;
  }

  static std::string Verdict(ProcessEvaluator& evaluator, const std::string& text) {
    std::promise<Outcome> outcome;
    evaluator.Submit({.task = std::make_shared<const Task>(), .candidate = text},
                     [&](const Evaluation& record) { outcome.set_value(record.outcome); });
    return Describe(outcome.get_future().get());
  }

  const TempDirectory root_ = *TempDirectory::Make("mock-node");
  ProcessEvaluatorOptions options_{
      .programs = {root_.path() / "compiler", root_.path() / "oracle", root_.path() / "runner"},
      .fits_cgroup = true,
      .system_root = root_.path()};
};

TEST_F(MockNode, WorkersDivideTheGpusThatAreNotReserved) {
  AddGpuNodes(6);
  options_.reserved_gpus = {1};
  EXPECT_EQ(OpenedGpus({0, 2}), (std::vector{0, 2, 3}));
  EXPECT_EQ(OpenedGpus({1, 2}), (std::vector{4, 5}));
}

TEST_F(MockNode, RefusesMoreWorkersThanGpus) {
  AddGpuNodes(2);
  options_.node_share = {0, 8};
  const auto started = ProcessEvaluator::Start(options_);
  ASSERT_FALSE(started);
  EXPECT_THAT(started.error().message, testing::HasSubstr("8 workers cannot divide 2 free GPUs"));
}

TEST_F(MockNode, TriesAGpuWithoutANodeAndNamesTheRemedyIfThatFails) {
  const std::string gpu = "sys/bus/pci/devices/0000:3b:00.0/";
  Put(gpu + "vendor", "0x10de");
  Put(gpu + "class", "0x030200");
  std::filesystem::create_symlink("../drivers/nvidia", root_.path() / gpu / "driver");
  options_.device = "cuda";
  EXPECT_EQ(OpenedGpus({}), std::vector{0});
  ::setenv("FAKE_NO_DEVICE", "1", 1);
  const auto started = ProcessEvaluator::Start(options_);
  ASSERT_FALSE(started);
  EXPECT_THAT(started.error().message, testing::HasSubstr("nvidia-modprobe"));
}

TEST_F(MockNode, AnAssignedGpuThatIsAbsentIsUnusable) {
  ::setenv("CUDA_VISIBLE_DEVICES", "0", 1);
  const auto started = ProcessEvaluator::Start(options_);
  ::unsetenv("CUDA_VISIBLE_DEVICES");
  ASSERT_TRUE(started);
  EXPECT_THAT((*started)->UnusableGpus(),
              testing::ElementsAre(testing::HasSubstr("CUDA_VISIBLE_DEVICES=0 assigns a GPU")));
}

TEST_F(MockNode, PlansWithItsShareOfTheCgroupsLimits) {
  LimitCgroup("cpu.max", "150000 100000");
  LimitCgroup("memory.max", "2147483648");
  const WorkerResources whole = (*ProcessEvaluator::Start(options_))->Resources().resources;
  EXPECT_EQ(whole.cores, 1);
  EXPECT_EQ(whole.memory_bytes, uint64_t{2} << 30);
  EXPECT_TRUE(whole.memory_is_limited);
  options_.node_share = {1, 4};
  EXPECT_EQ((*ProcessEvaluator::Start(options_))->Resources().resources.memory_bytes, 512U << 20);
  options_.fits_cgroup = false;
  EXPECT_FALSE((*ProcessEvaluator::Start(options_))->Resources().resources.memory_is_limited);
}

TEST_F(MockNode, ASolutionAboveItsLimitGetsAResourceErrorAndTheNextIsCorrect) {
  LimitCgroup("memory.max", "2147483648");
  const auto exceeds = testing::AllOf(testing::StartsWith("resource_error"),
                                      testing::HasSubstr("host memory limit of 1024 MiB"));
  const auto on_host = *ProcessEvaluator::Start(options_);
  EXPECT_THAT(Verdict(*on_host, "kernel takes memory"), exceeds);
  EXPECT_THAT(Verdict(*on_host, "good"), testing::StartsWith("correct"));

  AddGpuNodes(1);
  options_.allow_direct = true;
  const auto on_gpu = *ProcessEvaluator::Start(options_);
  EXPECT_THAT(Verdict(*on_gpu, "direct solution takes memory"), exceeds);
  EXPECT_THAT(Verdict(*on_gpu, "good"), testing::StartsWith("correct"));
}

}  // namespace
}  // namespace warpsmith
