// tests/gpu/stream_programs_test.py covers the order of streams, events and graphs.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/core/resolve_recording.h"
#include "tests/support/like_an_h200.h"

namespace warpsmith {
namespace {

class RecordedStreams : public testing::Test {
 protected:
  using Kind = StreamOperationKind;

  RecordedStreams() {
    task.inputs = {{.name = "x", .shape = {"rows", "cols"}}};
    task.outputs = {{.name = "y", .shape = {"rows", "cols"}}};
    request = MakeRecordRequest(task, {{"rows", 4}, {"cols", 8}}, LikeAnH200()).value();
    x = request.buffers.front().address;
    y = request.buffers.back().address;
  }

  uint64_t Allocate() {
    recording.allocations.push_back({.bytes = 128, .line = ++line});
    return request.scratch_address + ((recording.allocations.size() - 1) * request.scratch_stride);
  }
  void Issue(uint32_t stream, RecordedStep step) {
    step.line = ++line;
    step.stream = stream;
    step.operations_before = static_cast<uint32_t>(recording.stream_operations.size());
    recording.steps.push_back(std::move(step));
  }
  void Launch(uint32_t stream, uint64_t from, uint64_t to) {
    const auto hex = [](uint64_t word) { return fmt::format("{:016x}", __builtin_bswap64(word)); };
    Issue(stream, {.arguments = {hex(from), hex(to)}});
  }
  void Softmax(uint32_t stream, uint64_t to, const std::vector<int64_t>& shape) {
    const RecordedTensor from{.address = x, .shape = shape, .strides = {8, 1}};
    Issue(stream, {.kind = StepKind::kOperatorCall,
                   .operator_name = "_softmax",
                   .operands = {{.kind = OperatorArgumentKind::kTensor, .tensors = {from}}},
                   .results = {{.address = to, .shape = shape, .strides = {8, 1}}},
                   .library = CalledLibrary::kCudnn});
  }
  void Note(Kind kind, uint32_t stream = 0, std::vector<uint64_t> addresses = {}) {
    recording.stream_operations.push_back(
        {.kind = kind, .line = ++line, .stream = stream, .addresses = std::move(addresses)});
  }

  // Returns the verdict after the host has synchronized with the device.
  std::string Verdict() {
    Note(Kind::kSynchronizeDevice);
    const auto result = ResolveRecording(recording, request, compiled, task);
    const auto* outcome = std::get_if<Outcome>(&result);
    return outcome ? Describe(*outcome) : "accepted";
  }
  std::vector<CallCheck> Orders() const {
    return std::get<std::vector<CallCheck>>(ResolveCallChecks(recording, request, compiled, task));
  }

  Task task;
  CompiledCandidate compiled{
      .kernels = {{.name = "copy",
                   .parameters = {ParameterType::kPointer, ParameterType::kPointer}}},
      .form = CandidateForm::kLauncher};
  RecordRequest request;
  Recording recording;
  uint64_t x = 0, y = 0;
  uint32_t line = 0;
};

TEST_F(RecordedStreams, NamesBothStepsAndTheMissingWait) {
  Softmax(1, y, {4, 8});
  Launch(0, y, y);
  EXPECT_THAT(
      Verdict(),
      testing::HasSubstr(
          "the operator _softmax at line 1 on stream 1 and the kernel copy at line 2 on the "
          "default stream use the buffer y, but nothing orders them; make the default "
          "stream wait for stream 1 between the two"));
}

TEST_F(RecordedStreams, AcceptsDisjointRowsAndReordersInterleavedColumns) {
  Softmax(1, y, {1, 8});
  Softmax(2, y + 32, {3, 4});
  Softmax(3, y + 48, {3, 4});
  ASSERT_EQ(Verdict(), "accepted");
  EXPECT_THAT(
      Orders().at(0).missing_wait,
      testing::StartsWith("the operator _softmax at line 2 on stream 2 and the operator _softmax "
                          "at line 3 on stream 3 use the buffer y"));
}

TEST_F(RecordedStreams, RejectsStridedViewsThatBeginAtTheSameByte) {
  Softmax(1, y, {4, 2});
  Softmax(2, y, {4, 3});
  EXPECT_THAT(Verdict(), testing::HasSubstr("nothing orders them"));
}

TEST_F(RecordedStreams, TakesSnapshotsAroundConcurrentKernelsWithoutAtomics) {
  Launch(1, x, y);
  Launch(2, x + 4, y);
  ASSERT_EQ(Verdict(), "accepted");
  const CallCheck check = Orders().at(0);
  EXPECT_EQ(check.snapshot_bytes, 128U);
  ASSERT_EQ(check.plan.launches.size(), 5U);
  for (size_t i = 0; i < kSnapshots; ++i)
    EXPECT_EQ(check.plan.launches[2 * i].arguments[0].buffer, static_cast<int32_t>(2 + i));
  compiled.kernels.front().atomics = true;
  EXPECT_EQ(Orders().at(0).snapshot_bytes, 0U);
}

TEST_F(RecordedStreams, BoundsTheOrdersOfManyConcurrentKernels) {
  for (uint32_t stream = 1; stream <= 100; ++stream) Launch(stream, x + stream, y);
  ASSERT_EQ(Verdict(), "accepted");
  EXPECT_EQ(Orders().size(), 5U);
}

TEST_F(RecordedStreams, PlacesADeferredWriteWhereHostCodeIssuedIt) {
  Note(Kind::kRecord, 0);
  Note(Kind::kWait, 1);
  Softmax(0, y, {4, 8});
  Launch(1, x, y);
  EXPECT_THAT(Verdict(), testing::HasSubstr("nothing orders them"));
  recording.steps[0].operations_before = 0;
  EXPECT_EQ(Verdict(), "accepted");
}

TEST_F(RecordedStreams, RequiresAnAsynchronousAllocationToPrecedeItsUse) {
  const uint64_t temp = Allocate();
  Note(Kind::kAllocateAsync, 1, {temp});
  Launch(2, temp, y);
  EXPECT_THAT(Verdict(), testing::HasSubstr("cudaMallocAsync at line 2 on stream 1 and"));
}

TEST_F(RecordedStreams, LetsAGraphAllocateWhatItsLastLaunchFreed) {
  const uint64_t temp = Allocate();
  for (int launch = 0; launch < 2; ++launch) {
    Note(Kind::kAllocateAsync, 1, {temp});
    Launch(1, temp, y);
    Note(Kind::kFreeAsync, 1, {temp});
  }
  EXPECT_EQ(Verdict(), "accepted");
  Launch(1, temp, y);
  EXPECT_THAT(Verdict(), testing::HasSubstr("allocation at line 1, which was freed at line 7"));
}

TEST_F(RecordedStreams, FindsMemoryThatPyTorchReusesWhileAnotherStreamUsesIt) {
  const uint64_t first = Allocate(), second = Allocate();
  Launch(1, first, y);
  Note(Kind::kRelease, 0, {first});
  Note(Kind::kReuse, 0, {first, second});
  Launch(0, x, second);
  EXPECT_THAT(Verdict(), testing::HasSubstr("record_stream"));
}

TEST_F(RecordedStreams, NamesTheFirstStepThatShouldHaveWaitedBeforeMemoryIsReused) {
  const uint64_t first = Allocate(), second = Allocate();
  Launch(1, x, first);
  Launch(0, first, y);
  Note(Kind::kReuse, 0, {first, second});
  Launch(0, x, second);
  EXPECT_THAT(Verdict(), testing::HasSubstr("line 3 on stream 1 and the kernel copy at line 4 on"));
}

TEST_F(RecordedStreams, NeverFreesABufferOfTheTask) {
  Note(Kind::kRelease, 0, {x, 5});
  Launch(0, x, y);
  EXPECT_EQ(Verdict(), "accepted");
}

TEST_F(RecordedStreams, FindsAMissingWaitAfterThousandsOfOrderedSteps) {
  const uint64_t temp = Allocate();
  for (int i = 0; i < 5000; ++i) Launch(1, x, temp);
  Note(Kind::kSynchronizeStream, 1);
  Softmax(2, y, {4, 8});
  EXPECT_EQ(Verdict(), "accepted");
  Softmax(1, temp, {4, 8});
  Softmax(2, temp, {4, 8});
  EXPECT_THAT(Verdict(), testing::HasSubstr("nothing orders them"));
}

TEST_F(RecordedStreams, BoundsTheNumberOfEvents) {
  for (uint32_t event = 0; event < 20'000; ++event)
    recording.stream_operations.push_back({.kind = Kind::kRecord, .event = event});
  EXPECT_THAT(Verdict(), testing::HasSubstr("too many streams, events or concurrent steps"));
}

}  // namespace
}  // namespace warpsmith
