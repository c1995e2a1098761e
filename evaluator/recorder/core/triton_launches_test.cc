#include "evaluator/recorder/core/triton_launches.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/model/outcomes/outcome.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/core/resolve_recording.h"
#include "tests/support/like_an_h200.h"

namespace warpsmith {
namespace {

class TritonLaunches : public testing::Test {
 public:
  TritonLaunches() {
    task.inputs = {{.name = "x", .shape = {"rows", "cols"}}};
    task.outputs = {{.name = "y", .shape = {"rows", "cols"}}};
    request = MakeRecordRequest(task, {{"rows", 4}, {"cols", 8}}, LikeAnH200()).value();
  }

  // Records a launch of a new kernel that takes the output, and that compiles to `layout`.
  RecordedStep& Launch(const TritonLayout& layout, TritonKernel kernel = {}) {
    kernel.name = "k";
    kernel.ir = "ir";
    kernel.parameters.push_back(ParameterType::kPointer);
    KernelInfo info = DescribeTritonKernel(kernel, request.device.kind);
    info.triton = layout;
    built.emplace_back(std::make_shared<const CompiledCandidate>(
        CompiledCandidate{.kernels = {info}, .modules = {fmt::format("cubin {}", built.size())}}));
    recording.triton_kernels.push_back(kernel);
    return recording.steps.emplace_back(RecordedStep{
        .line = 9,
        .kernel = static_cast<int32_t>(built.size() - 1),
        .grid = {3, 2, 1},
        .arguments = {fmt::format("{:016x}", __builtin_bswap64(request.buffers[1].address))},
        .triton = true});
  }
  void AddConfig(uint32_t shared_bytes) {
    recording.tunings.resize(1, {.kernel = "k"});
    std::vector<std::string>& configs = recording.tunings[0].configs;
    RecordedStep& step = Launch({.shared_bytes = shared_bytes});
    step.tuning = 0;
    step.config = static_cast<uint32_t>(configs.size());
    configs.push_back(fmt::format("S={}", shared_bytes));
  }

  // Returns an empty string if `code` and `plan` were made.
  std::string Failure() {
    if (const Status valid = CheckTritonKernels(recording); !valid) return valid.error().message;
    const CompiledCandidate candidate{.kernels = {{.name = "cuda"}},
                                      .form = CandidateForm::kLauncher};
    Recording linked = recording;
    const auto result = LinkTritonKernels(linked, request, candidate, built);
    if (const auto* outcome = std::get_if<Outcome>(&result)) return Describe(*outcome);
    code = std::get<CompiledCandidate>(result);
    const auto resolved = ResolveRecording(linked, request, code, task);
    if (const auto* outcome = std::get_if<Outcome>(&resolved)) return Describe(*outcome);
    plan = std::get<ResolvedPlan>(resolved);
    return "";
  }

  Task task;
  RecordRequest request;
  Recording recording;
  std::vector<BuiltTritonKernel> built;
  CompiledCandidate code;
  ResolvedPlan plan;
};

TEST_F(TritonLaunches, AddsTheBlockTheClusterAndScratchMemory) {
  Launch({.threads = 256, .shared_bytes = 4096, .scratch_bytes = 128}, {.ctas = 2});
  ASSERT_EQ(Failure(), "");
  const ResolvedLaunch& launch = plan.launches.at(0);
  EXPECT_EQ(launch.kernel, 1);
  EXPECT_THAT(launch.grid, testing::ElementsAre(6, 2, 1));
  EXPECT_THAT(launch.cluster, testing::ElementsAre(2, 1, 1));
  EXPECT_THAT(launch.block, testing::ElementsAre(256, 1, 1));
  EXPECT_EQ(launch.shared_bytes, 4096U);
  ASSERT_EQ(launch.arguments.size(), 3U);
  EXPECT_EQ(launch.arguments[1].buffer, 2);
  EXPECT_THAT(plan.buffers.at(2).shape, testing::ElementsAre(12 * 128));
  EXPECT_EQ(launch.arguments[2], ResolvedArgument{});
}

TEST_F(TritonLaunches, AddsNothingOnTheHostDevice) {
  request.device.kind = DeviceKind::kHost;
  Launch({}, {.ctas = 2});
  ASSERT_EQ(Failure(), "");
  EXPECT_THAT(plan.launches.at(0).grid, testing::ElementsAre(3, 2, 1));
  EXPECT_EQ(plan.launches.at(0).arguments.size(), 1U);
}

TEST_F(TritonLaunches, CompletesATensorMapWithTheCompilersLayout) {
  RecordedStep& step = Launch({.descriptors = {{.data_type = 7, .box = {8, 2}, .swizzle = 1}}},
                              {.parameters = {ParameterType::kAggregate}});
  step.arguments.insert(step.arguments.begin(), "");
  step.descriptors = {
      {.address = request.buffers[0].address, .shape = {8, 4}, .stride_bytes = {32}}};
  ASSERT_EQ(Failure(), "");
  EXPECT_THAT(plan.launches.at(0).arguments.at(0).tensor_maps,
              testing::ElementsAre(EmbeddedTensorMap{.data_type = 7,
                                                     .shape = {8, 4},
                                                     .stride_bytes = {32},
                                                     .box = {8, 2},
                                                     .element_strides = {1, 1},
                                                     .swizzle = 1,
                                                     .l2_promotion = 2}));
  step.descriptors.clear();
  EXPECT_THAT(Failure(), testing::HasSubstr("descriptors do not fit"));
}

TEST_F(TritonLaunches, SkipsConfigurationsThatExceedALimit) {
  AddConfig(1 << 20);
  EXPECT_THAT(Failure(), testing::HasSubstr("line 9: k: out of resource: shared memory"));
  AddConfig(16);
  AddConfig(32);
  AddConfig(64);
  built[1] = Timeout{Stage::kCompile};
  ASSERT_EQ(Failure(), "");
  ASSERT_EQ(plan.launches.size(), 1U);
  const KernelInfo& kernel = code.kernels.at(static_cast<size_t>(plan.launches[0].kernel));
  EXPECT_EQ(kernel.name, "k[S=32]");
  EXPECT_EQ(code.modules.at(kernel.triton.value_or(TritonLayout{9}).module), "cubin 2");
  built[3] = Rejected{"reads a clock"};
  EXPECT_THAT(Failure(), testing::HasSubstr("reads a clock"));
}

TEST_F(TritonLaunches, RejectsAForgedRecording) {
  AddConfig(16);
  const Recording valid = recording;
  const std::vector<void (*)(Recording&)> forgeries = {
      [](Recording& r) { r.steps[0].kernel = 1; },
      [](Recording& r) { r.steps[0].kernel = -1; },
      [](Recording& r) { r.steps[0].kind = StepKind::kCopy; },
      [](Recording& r) { r.steps[0].tuning = 1; },
      [](Recording& r) { r.steps[0].config = 1; },
      [](Recording& r) {
        r.steps[0].grid = {UINT32_MAX, UINT32_MAX, UINT32_MAX};
      },
      [](Recording& r) { r.steps[0].arguments.emplace_back(16, '0'); },
      [](Recording& r) { r.tunings[0].configs = {""}; },
      [](Recording& r) { r.tunings[0].configs.resize(kMaxTunedConfigs + 1, "more"); },
      [](Recording& r) { r.triton_kernels[0].name = "two\nlines"; },
      [](Recording& r) { r.triton_kernels[0].warps = 3; },
      [](Recording& r) { r.triton_kernels[0].ctas = 0; },
      [](Recording& r) { r.triton_kernels.resize(kMaxTritonKernels + 1, r.triton_kernels[0]); }};
  for (size_t i = 0; i < forgeries.size(); ++i) {
    recording = valid;
    forgeries[i](recording);
    EXPECT_NE(Failure(), "") << i;
  }
}

}  // namespace
}  // namespace warpsmith
