#include "worker/shell/triton_builder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/model/outcome.h"
#include "tests/support/like_an_h200.h"
#include "worker/shell/compiled.h"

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
    done(CompileDone{std::make_shared<const CompiledCandidate>(FakeCubinOf(kernel)), 1000});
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

TEST(TritonBuilder, StopsCompilingAtItsLimit) {
  int compilations = 0;
  TritonBuilder builder = CountingBuilder(LikeAnH200(), compilations, std::chrono::seconds(5));
  RecordedCase recorded = CaseWithKernels(LikeAnH200(), 40);
  builder.Build(recorded);
  EXPECT_EQ(recorded.failure, Outcome(Timeout{Stage::kCompile}));
  EXPECT_EQ(compilations, 8);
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

TEST(CompleteTritonRecord, KeepsThePickedConfiguration) {
  Evaluation record{.kernels = {{.name = "k[B=1]", .triton = TritonLayout{}},
                                {.name = "k[B=2]", .triton = TritonLayout{}},
                                {.name = "plain", .triton = TritonLayout{}}},
                    .tuned = {{.kernel = "k", .config = "B=2"}}};
  CompleteTritonRecord(record, false);
  ASSERT_EQ(record.kernels.size(), 2U);
  EXPECT_EQ(record.kernels[0].name, "k[B=2]");
}

}  // namespace
}  // namespace warpsmith
