#include "evaluator/shell/triton_builder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/model/outcomes/outcome.h"
#include "evaluator/core/compiled.h"
#include "tests/support/like_an_h200.h"

namespace warpsmith {
namespace {

CompiledCandidate FakeCubinOf(const TritonKernel& kernel) {
  return {.device_kind = DeviceKind::kCuda,
          .kernels = {DescribeTritonKernel(kernel, DeviceKind::kCuda)},
          .modules = {"\177ELF" + kernel.ir}};
}

RecordedCase CaseWithKernels(const DeviceFacts& device, int count) {
  RecordedCase recorded{.request = {.device = device}};
  for (int i = 0; i < count; ++i) {
    recorded.recording.triton_kernels.push_back({.name = "k", .ir = std::to_string(i)});
    recorded.recording.steps.push_back({.kernel = i, .triton = true});
  }
  return recorded;
}

// Each compilation takes a second, and counts itself in `compilations`.
TritonBuilder CountingBuilder(const DeviceFacts& device, int& compilations, Duration limit) {
  const auto submit = [&compilations](const CompileOrder& order, const auto& done) {
    ++compilations;
    const TritonKernel kernel = order.triton.value_or(TritonKernel{});
    done(CompileDone{std::make_shared<const CompiledCandidate>(FakeCubinOf(kernel)), 1000, 1000});
  };
  return {{.submit = submit, .device = device, .fresh = true, .limit = limit},
          std::make_shared<const CompiledCandidate>()};
}

TEST(TritonBuilder, CompilesEachKernelOncePerEvaluation) {
  int compilations = 0;
  TritonBuilder builder = CountingBuilder(LikeAnH200(), compilations, std::chrono::hours(1));
  for (const int kernels : {2, 3}) {
    RecordedCase recorded = CaseWithKernels(LikeAnH200(), kernels);
    builder.Build(recorded);
    EXPECT_EQ(recorded.code.value_or(CompiledCandidate{}).modules.size(), kernels);
    EXPECT_TRUE(recorded.recording.triton_kernels.empty()) << "the oracle needs no IR";
  }
  EXPECT_EQ(compilations, 3);
}

TEST(TritonBuilder, StopsCompilingAtTwiceItsLimit) {
  int compilations = 0;
  TritonBuilder builder = CountingBuilder(LikeAnH200(), compilations, std::chrono::seconds(5));
  RecordedCase recorded = CaseWithKernels(LikeAnH200(), 40);
  builder.Build(recorded);
  EXPECT_EQ(recorded.failure, Outcome(Timeout{Stage::kCompile}));
  EXPECT_EQ(compilations, 16);
}

TEST(TritonBuilder, PastItsLimitCompilesUntunedKernelsAndOneConfigurationThatFits) {
  std::vector<std::string> compiled;
  const auto submit = [&](const CompileOrder& order, const auto& done) {
    const TritonKernel kernel = order.triton.value_or(TritonKernel{});
    compiled.push_back(kernel.ir);
    CompiledCandidate cubin = FakeCubinOf(kernel);
    if (kernel.ir == "1") cubin.kernels[0].triton = TritonLayout{.shared_bytes = 1 << 20};
    // Every compilation waits a minute for a core, which does not count.
    done(CompileDone{std::make_shared<const CompiledCandidate>(cubin), 60000,
                     kernel.ir == "0" ? 11000.0 : 1000.0});
  };
  TritonBuilder builder(
      {.submit = submit, .device = LikeAnH200(), .limit = std::chrono::seconds(10)},
      std::make_shared<const CompiledCandidate>());
  RecordedCase slow = CaseWithKernels(LikeAnH200(), 1);
  builder.Build(slow);

  RecordedCase recorded = CaseWithKernels(LikeAnH200(), 5);
  recorded.recording.tunings = {{.kernel = "k", .configs = {"B=1", "B=2", "B=3"}}};
  for (uint32_t config = 0; config < 3; ++config) {
    recorded.recording.steps[config + 1].tuning = 0;
    recorded.recording.steps[config + 1].config = config;
  }
  builder.Build(recorded);
  ASSERT_FALSE(recorded.failure);
  EXPECT_THAT(compiled, testing::ElementsAre("0", "1", "4", "2"));
  EXPECT_THAT(recorded.recording.tunings[0].configs, testing::ElementsAre("", "B=2", ""));
}

TEST(TritonBuilder, SkipsAConfigurationOnlyForAnErrorOfPtxas) {
  for (const Cause cause : {Cause::kPtxas, Cause::kOther}) {
    const auto submit = [&](const CompileOrder& order, const auto& done) {
      const TritonKernel kernel = order.triton.value_or(TritonKernel{});
      if (kernel.ir == "0") return done(CompileDone{Outcome(CompileError{"PTXASError: ", cause})});
      done(CompileDone{std::make_shared<const CompiledCandidate>(FakeCubinOf(kernel))});
    };
    RecordedCase recorded = CaseWithKernels(LikeAnH200(), 2);
    recorded.recording.tunings = {{.kernel = "k", .configs = {"B=1", "B=2"}}};
    recorded.recording.steps[0].tuning = recorded.recording.steps[1].tuning = 0;
    recorded.recording.steps[1].config = 1;
    TritonBuilder({.submit = submit, .device = LikeAnH200()},
                  std::make_shared<const CompiledCandidate>())
        .Build(recorded);
    EXPECT_EQ(recorded.failure.has_value(), cause == Cause::kOther);
  }
}

TEST(TritonBuilder, CountsOnlyTheFirstConfigurationAsASpecialization) {
  for (const auto& [alternatives, others, passes] :
       {std::tuple(64, 64, true), std::tuple(1, 65, false), std::tuple(65, 64, false)}) {
    RecordedCase recorded = CaseWithKernels(LikeAnH200(), alternatives + others);
    recorded.recording.tunings = {{.kernel = "k", .configs = {"B=1", "B=2"}}};
    for (RecordedStep& step : recorded.recording.steps) {
      step.tuning = 0;
      step.config = step.kernel < others ? 0 : 1;
    }
    EXPECT_EQ(CheckTritonKernels(recorded.recording).has_value(), passes) << alternatives;
  }
}

TEST(TritonBuilder, GivesTheHostDeviceTheTextItself) {
  int compilations = 0;
  RecordedCase recorded = CaseWithKernels({}, 2);
  CountingBuilder({}, compilations, {}).Build(recorded);
  EXPECT_THAT(recorded.code.value_or(CompiledCandidate{}).modules, testing::ElementsAre("0", "1"));
  EXPECT_EQ(compilations, 0);
}

TEST(CheckReply, HoldsATritonKernelToItsRequest) {
  const TritonKernel kernel = ControlTritonKernel();
  const CompileRequest request{.device_kind = DeviceKind::kCuda, .triton = kernel};
  EXPECT_EQ(CheckReply(request, {.result = FakeCubinOf(kernel)}), "");
  const std::vector<void (*)(CompiledCandidate&)> lies = {
      [](CompiledCandidate& c) { c.modules.clear(); },
      [](CompiledCandidate& c) { c.modules[0] = ".version 8.0"; },
      [](CompiledCandidate& c) { c.kernels.clear(); },
      [](CompiledCandidate& c) { c.kernels[0].parameters.pop_back(); },
      [](CompiledCandidate& c) { c.kernels[0].triton.reset(); }};
  for (const auto lie : lies) {
    CompiledCandidate compiled = FakeCubinOf(kernel);
    lie(compiled);
    EXPECT_NE(CheckReply(request, {.result = compiled}), "");
  }
}

}  // namespace
}  // namespace warpsmith
