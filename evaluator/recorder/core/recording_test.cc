#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "evaluator/recorder/core/address_map.h"
#include "evaluator/recorder/core/allocation_addresses.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/core/recording_format.h"
#include "evaluator/recorder/core/resolve_recording.h"
#include "evaluator/recorder/core/temp_layout.h"
#include "tests/support/like_an_h200.h"

namespace warpsmith {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr uint64_t kCaseBytes = uint64_t{4} * 8 * sizeof(float);

// Returns the words' bytes in memory order.
std::string Hex(const std::vector<uint64_t>& words) {
  std::string text;
  for (const uint64_t word : words) text += fmt::format("{:016x}", __builtin_bswap64(word));
  return text;
}

std::string ParseFailure(const std::string& line) {
  const auto parsed = ParseRecording(line);
  return parsed ? "accepted" : parsed.error().message;
}

TEST(ParseRecording, ReadsMembersAndKeepsDefaults) {
  const auto parsed = ParseRecording(
      R"({"steps":[{"kind":"memset","bytes":8,"data":"ff"},{"grid":[2,3,4]}],"output":"hi"})");
  ASSERT_TRUE(parsed) << parsed.error().message;
  EXPECT_EQ(*parsed, (Recording{.steps = {{.kind = StepKind::kMemset, .bytes = 8, .data = "ff"},
                                          {.grid = {2, 3, 4}}},
                                .output = "hi"}));
}

TEST(ParseRecording, RejectsMalformedInput) {
  EXPECT_THAT(ParseFailure(""), HasSubstr("invalid JSON"));
  EXPECT_THAT(ParseFailure("{} {}"), HasSubstr("invalid JSON"));
  EXPECT_THAT(ParseFailure("{\"output\":\"\xff\"}"), HasSubstr("invalid JSON"));
  EXPECT_THAT(ParseFailure(std::string("{}\0x", 4)), HasSubstr("NUL"));
  EXPECT_THAT(ParseFailure("[]"), HasSubstr("no Recording"));
  EXPECT_THAT(ParseFailure(R"({"steps":[{"gird":[1,1,1]}]})"), HasSubstr("unknown member"));
  EXPECT_THAT(ParseFailure(R"({"error":"a","error":""})"), HasSubstr("repeated"));
  EXPECT_THAT(ParseFailure(R"({"steps":[{"grid":[1,1]}]})"), HasSubstr("grid"));
  EXPECT_THAT(ParseFailure(R"({"steps":[{"line":4294967296}]})"), HasSubstr("range"));
  EXPECT_THAT(ParseFailure(R"({"steps":[{"bytes":-1}]})"), HasSubstr("range"));
  EXPECT_THAT(ParseFailure(R"({"steps":[{"kind":"download"}]})"), HasSubstr("kind"));
}

TEST(ParseRecording, BoundsSizeNestingAndCount) {
  EXPECT_THAT(ParseFailure(std::string(kMaxRecordingBytes + 1, ' ')), HasSubstr("too long"));
  EXPECT_THAT(ParseFailure(std::string(100'000, '[')), HasSubstr("nested"));
  std::string steps = R"({"steps":[)";
  for (int i = 0; i < 600'000; ++i) steps += "{},";
  EXPECT_THAT(ParseFailure(steps + "{}]}"), HasSubstr("too many objects"));
}

class RecordedPlan : public ::testing::Test {
 public:
  RecordedPlan() {
    task.inputs = {{.name = "x", .shape = {"rows", "cols"}}};
    task.outputs = {{.name = "y", .shape = {"rows", "cols"}}};
    using enum ParameterType;
    compiled.form = CandidateForm::kLauncher;
    compiled.kernels = {{.name = "copy", .parameters = {kPointer, kPointer}},
                        {.name = "packed", .parameters = {kAggregate}, .parameter_bytes = {24}},
                        {.name = "tma", .parameters = {kAggregate}, .parameter_bytes = {128}},
                        {.name = "scalars", .parameters = {kInt16, kUint64}}};
    compiled.variables = {{.name = "table", .symbol = "_Z5table", .bytes = 16}};
    MakeRequest();
  }

  void MakeRequest() {
    request = MakeRecordRequest(task, {{"rows", 4}, {"cols", 8}}, LikeAnH200()).value();
    x = request.buffers.front().address;
    y = request.buffers.back().address;
  }
  uint64_t Allocate(uint64_t bytes) {
    recording.allocations.push_back({.bytes = bytes, .line = 3});
    return AllocationAddresses(request, recording).start(recording.allocations.size() - 1);
  }
  RecordedStep& Launch(uint64_t from, uint64_t to) {
    return recording.steps.emplace_back(
        RecordedStep{.line = 12, .arguments = {Hex({from}), Hex({to})}});
  }
  static RecordedTensor Matrix(uint64_t address) {
    return {.address = address, .shape = {4, 8}, .strides = {8, 1}};
  }
  void Operator(const std::string& name, const RecordedTensor& from, const RecordedTensor& to) {
    recording.steps.push_back(
        {.kind = StepKind::kOperatorCall,
         .operator_name = name,
         .operands = {{.kind = OperatorArgumentKind::kTensor, .tensors = {from}}},
         .results = {to}});
  }
  void Returns(const RecordedTensor& tensor) {
    compiled.form = CandidateForm::kModelNew;
    recording.results.push_back(tensor);
  }

  ResolvedPlan Resolved() const {
    auto result = ResolveRecording(recording, request, compiled, task);
    if (auto* plan = std::get_if<ResolvedPlan>(&result)) return std::move(*plan);
    ADD_FAILURE() << Describe(std::get<Outcome>(result));
    return {};
  }
  std::string Failure() const {
    const auto result = ResolveRecording(recording, request, compiled, task);
    const auto* outcome = std::get_if<Outcome>(&result);
    return outcome ? OutcomeLabel(*outcome) + " " + Describe(*outcome) : "accepted";
  }
  std::string FailureOf(const RecordedStep& step) {
    recording.steps = {step};
    return Failure();
  }

  Task task;
  CompiledCandidate compiled;
  RecordRequest request;
  Recording recording;
  uint64_t x = 0, y = 0;
};

std::vector<int32_t> BuffersOf(const ResolvedLaunch& step) {
  std::vector<int32_t> buffers;
  buffers.reserve(step.arguments.size());
  for (const ResolvedArgument& argument : step.arguments) buffers.push_back(argument.buffer);
  return buffers;
}

TEST_F(RecordedPlan, RequestHidesTheDeviceIdentity) {
  DeviceFacts other = LikeAnH200();
  other.uuid = "GPU-1";
  other.index = 3;
  EXPECT_EQ(MakeRecordRequest(task, request.dims, other).value(), request);
}

TEST_F(RecordedPlan, UpdatedInputSharesTheOutputsAddress) {
  task.outputs[0].name = "x";
  MakeRequest();
  Launch(x, x);
  EXPECT_THAT(BuffersOf(Resolved().launches.at(0)), ElementsAre(1, 1));
}

TEST_F(RecordedPlan, TranslatesOffsetsEndPointersAndNull) {
  Launch(x + 16, y + kCaseBytes);
  Launch(0, y);
  const ResolvedPlan plan = Resolved();
  EXPECT_THAT(plan.launches.at(0).arguments,
              ElementsAre(ResolvedArgument{.buffer = 0, .offset = 16},
                          ResolvedArgument{.buffer = 1, .offset = kCaseBytes}));
  EXPECT_EQ(plan.launches.at(1).arguments.at(0), ResolvedArgument{});
}

TEST_F(RecordedPlan, RejectsPointersOutsideEveryBuffer) {
  EXPECT_THAT(FailureOf(Launch(0x7ffc'1234'5678, y)),
              HasSubstr("line 12: launch 1 (copy): argument 1 is not a device pointer"));
  EXPECT_THAT(FailureOf(Launch(x, y + kCaseBytes + 4)),
              HasSubstr("argument 2 points outside of y: byte offset 132 of 128"));
  EXPECT_THAT(FailureOf(Launch(x - 4, y)), HasSubstr("outside of x: byte offset -4"));
  EXPECT_THAT(FailureOf(Launch(request.scratch_address, y)), HasSubstr("not a device pointer"));
}

TEST_F(RecordedPlan, AppliesTheLimitsOfWrittenPlans) {
  RecordedStep step = Launch(x, y);
  step.block = {64, 32, 1};
  EXPECT_THAT(FailureOf(step), HasSubstr("launch 1 (copy): block: 2048 threads; at most 1024"));
  step.block = {32, 1, 1};
  step.shared_bytes = 1 << 20;
  EXPECT_THAT(FailureOf(step), StartsWith("resource_error"));
  step.grid = {0, 1, 1};
  recording.steps = {step};
  EXPECT_TRUE(Resolved().launches.empty());
  EXPECT_THAT(FailureOf({.kernel = 9}), HasSubstr("no such kernel"));
  EXPECT_THAT(FailureOf({}), HasSubstr("0 arguments; the kernel takes 2"));
  EXPECT_THAT(FailureOf({.arguments = {"00", "00"}}), HasSubstr("1 bytes in host code, but 8"));
}

TEST_F(RecordedPlan, BoundsTheNumberOfSteps) {
  recording.steps.assign(kMaxRecordedSteps, RecordedStep(Launch(x, y)));
  EXPECT_EQ(Resolved().launches.size(), kMaxRecordedSteps);
  Launch(x, y);
  EXPECT_THAT(Failure(), StartsWith("resource_error"));
}

TEST_F(RecordedPlan, RelocatesPointersInStructsAndIntegers) {
  const uint64_t sizes = uint64_t{4661} << 32 | 64;
  recording.steps = {{.kernel = 1, .arguments = {Hex({x + 8, sizes, y})}},
                     {.kernel = 3, .arguments = {"feff", Hex({y + 4})}}};
  const ResolvedPlan plan = Resolved();
  const ResolvedArgument& packed = plan.launches.at(0).arguments.at(0);
  EXPECT_THAT(packed.pointers, ElementsAre(EmbeddedPointer{0, 0, 8}, EmbeddedPointer{16, 1, 0}));
  EXPECT_EQ(packed.aggregate.at(8), 64);
  EXPECT_THAT(plan.launches.at(1).arguments,
              ElementsAre(ResolvedArgument{.type = ParameterType::kInt16, .bits = {0xfe, 0xff}},
                          ResolvedArgument{.buffer = 1, .offset = 4}));
}

TEST_F(RecordedPlan, FindsTensorMapsInArguments) {
  std::vector<uint64_t> map(16);
  map[0] = kRecordedTensorMapMarker;
  EXPECT_THAT(FailureOf({.kernel = 2, .arguments = {Hex(map)}}), HasSubstr("never encoded"));
  recording.tensor_maps = {
      {.address = x + 32, .shape = {8}, .box = {4}, .element_strides = {1}, .swizzle = 3}};
  EXPECT_THAT(Resolved().launches.at(0).arguments.at(0).tensor_maps,
              ElementsAre(EmbeddedTensorMap{
                  .offset = 32, .shape = {8}, .box = {4}, .element_strides = {1}, .swizzle = 3}));
}

TEST_F(RecordedPlan, KeepsTransfersInsideTheirBuffers) {
  using enum StepKind;
  EXPECT_EQ(FailureOf({.kind = kMemset, .destination = y, .bytes = kCaseBytes, .data = "00"}),
            "accepted");
  EXPECT_THAT(FailureOf({.kind = kMemset, .destination = y + 1, .bytes = kCaseBytes, .data = "00"}),
              HasSubstr("memset: 128 bytes exceed the destination, which has 127 bytes left"));
  EXPECT_THAT(FailureOf({.kind = kMemset, .line = 7, .destination = x, .bytes = 4, .data = "00"}),
              HasSubstr("line 7: memset: the destination is the read-only input x"));
  RecordedStep rows{.kind = kCopy,
                    .destination = y,
                    .source = x,
                    .bytes = 8,
                    .rows = 4,
                    .destination_pitch = 8,
                    .source_pitch = 40};
  EXPECT_EQ(FailureOf(rows), "accepted");
  rows.source_pitch = 41;
  EXPECT_THAT(FailureOf(rows), HasSubstr("exceed the source"));
  rows.rows = 3;
  rows.source_pitch = uint64_t{1} << 63;  // The product with two rows would wrap to 0.
  EXPECT_THAT(FailureOf(rows), HasSubstr("exceed the source"));
}

TEST_F(RecordedPlan, UploadsToDeviceVariables) {
  RecordedStep upload{
      .kind = StepKind::kUpload, .destination = 8, .bytes = 8, .data = Hex({y}), .symbol = "table"};
  recording.steps = {upload};
  const ResolvedLaunch step = Resolved().launches.at(0);
  EXPECT_EQ(step.transfer.symbol, "_Z5table");
  EXPECT_THAT(step.arguments.at(1).pointers, ElementsAre(EmbeddedPointer{0, 1, 0}));
  upload.destination = 9;
  EXPECT_THAT(FailureOf(upload), HasSubstr("exceed the destination"));
  upload.symbol = "other";
  EXPECT_THAT(FailureOf(upload), HasSubstr("no device variable other"));
}

TEST_F(RecordedPlan, BoundsUploadedBytes) {
  constexpr size_t kBytes = kMaxRecordedUploadBytes + 1;
  EXPECT_THAT(FailureOf({.kind = StepKind::kUpload,
                         .destination = Allocate(kBytes),
                         .bytes = kBytes,
                         .data = std::string(2 * kBytes, '0')}),
              StartsWith("resource_error"));
}

TEST_F(RecordedPlan, GivesEachUsedAllocationItsOwnTemp) {
  Allocate(1000);
  Launch(Allocate(40), Allocate(80) + 4);
  const ResolvedPlan plan = Resolved();
  ASSERT_EQ(plan.buffers.size(), 4U);
  EXPECT_EQ(BytesOf(plan.buffers[3]), 80U);
  EXPECT_THAT(BuffersOf(plan.launches.at(0)), ElementsAre(2, 3));
}

TEST_F(RecordedPlan, ReusesMemoryOfDeadAllocations) {
  const uint64_t pinned = Allocate(1024);
  recording.steps = {
      {.kind = StepKind::kUpload, .bytes = 8, .data = Hex({pinned}), .symbol = "table"}};
  uint64_t previous = x;
  for (size_t i = 0; i < 2 * kMaxRecordedBuffers; ++i) {
    const uint64_t next = Allocate(1000);
    Launch(std::exchange(previous, next), next);
  }
  const ResolvedPlan plan = Resolved();
  ASSERT_EQ(plan.buffers.size(), 5U);
  EXPECT_EQ(BytesOf(plan.buffers[4]), 1000U) << "an overrun by one byte must leave the temp";
  for (size_t i = 2; i < plan.launches.size(); ++i) {
    EXPECT_EQ(plan.launches[i].arguments[0], plan.launches[i - 1].arguments[1]);
    EXPECT_THAT(BuffersOf(plan.launches[i]), testing::UnorderedElementsAre(3, 4));
  }
}

TEST_F(RecordedPlan, AnAllocationEndsWhereItsLargerSlotEnds) {
  constexpr uint64_t kCount = 2 * kMaxRecordedBuffers;
  for (uint64_t i = 0; i < kCount; ++i) Launch(x, Allocate(100 + (256 * i)));
  const ResolvedPlan plan = Resolved();
  ASSERT_EQ(plan.buffers.size(), 3U);
  EXPECT_EQ(BytesOf(plan.buffers[2]), 100 + (256 * (kCount - 1)));
  for (uint64_t i = 0; i < kCount; ++i)
    EXPECT_EQ(static_cast<uint64_t>(plan.launches.at(i).arguments[1].offset),
              256 * (kCount - 1 - i));
}

TEST_F(RecordedPlan, AGapFollowsEachAllocationOfASharedTemp) {
  for (uint64_t bytes = 1; bytes <= kMaxRecordedBuffers; ++bytes) Launch(x, Allocate(4 * bytes));
  const ResolvedPlan plan = Resolved();
  ASSERT_EQ(plan.buffers.size(), 3U);
  const std::vector<uint64_t>& gaps = plan.buffers[2].gaps;
  ASSERT_EQ(gaps.size(), 2 * kMaxRecordedBuffers);
  for (size_t i = 0; i < kMaxRecordedBuffers; ++i) {
    const auto offset = static_cast<uint64_t>(plan.launches.at(i).arguments[1].offset);
    EXPECT_EQ(offset, i == 0 ? 0 : gaps[(2 * i) - 1]);
    EXPECT_EQ(gaps[2 * i], offset + (4 * (i + 1)));
    EXPECT_GE(gaps[(2 * i) + 1] - gaps[2 * i], 256U);
  }
}

TEST_F(RecordedPlan, LimitsLiveTempBytes) {
  const uint64_t limit = request.temp_limit_bytes;
  Launch(x, Allocate(limit));
  Launch(x, Allocate(limit));
  EXPECT_EQ(Failure(), "accepted");
  Launch(Allocate(limit), Allocate(4));
  EXPECT_THAT(Failure(), HasSubstr("at once"));
  Allocate(~uint64_t{0});
  EXPECT_THAT(Failure(), HasSubstr("the allocation at line 3 takes"));
}

TEST_F(RecordedPlan, FindsEachOfTheMostAllocationsBelowTheHostsAddresses) {
  AllocationAddresses addresses(request);
  for (size_t i = 0; i < kMaxRecordedAllocations; ++i) {
    const uint64_t bytes = i % 4096 == 1 ? request.temp_limit_bytes : 4;
    recording.allocations.push_back({.bytes = bytes});
    addresses.Add(bytes);
  }
  EXPECT_LE(addresses.end(), kEndOfDeviceAddresses);
  const AddressMap map(request, recording);
  for (size_t i = 0; i < kMaxRecordedAllocations; ++i) {
    const uint64_t end = addresses.start(i) + recording.allocations[i].bytes;
    const auto last = map.Find(end - 1);
    ASSERT_TRUE(last && std::cmp_equal(last->buffer, request.buffers.size() + i)) << i;
    ASSERT_FALSE(map.Find(end + 1)) << i;
  }
}

TEST_F(RecordedPlan, ReportsTheRecordersOwnFindings) {
  recording.error = "assertion failed";
  EXPECT_THAT(Failure(), StartsWith("launch_error"));
  recording.problem = "line 4: reads a device value" + std::string(1 << 20, '.');
  EXPECT_THAT(Failure(), StartsWith("rejected"));
  EXPECT_LT(Failure().size(), 5000U);
}

TEST_F(RecordedPlan, ModelResultBecomesTheOutputWithoutACopy) {
  const uint64_t result = Allocate(kCaseBytes);
  Launch(x, result);
  Returns(Matrix(result));
  const ResolvedPlan plan = Resolved();
  EXPECT_EQ(plan.buffers.size(), 2U);
  ASSERT_EQ(plan.launches.size(), 1U);
  EXPECT_THAT(BuffersOf(plan.launches[0]), ElementsAre(0, 1));
}

TEST_F(RecordedPlan, CopiesPartialRepeatedAndStridedResults) {
  task.outputs.resize(4, task.outputs[0]);
  MakeRequest();
  const uint64_t whole = Allocate(kCaseBytes), larger = Allocate(2 * kCaseBytes);
  Launch(whole, larger);
  Returns(Matrix(whole));
  Returns(Matrix(whole));
  Returns(Matrix(larger + 16));
  Returns({.address = larger, .shape = {4, 8}, .strides = {1, 4}});
  const ResolvedPlan plan = Resolved();
  ASSERT_EQ(plan.launches.size(), 4U);
  EXPECT_THAT(BuffersOf(plan.launches[1]), ElementsAre(2, 1));
  EXPECT_THAT(plan.launches[2].arguments, ElementsAre(ResolvedArgument{.buffer = 3},
                                                      ResolvedArgument{.buffer = 5, .offset = 16}));
  EXPECT_EQ(plan.launches[3].call.name, "copy_");
  EXPECT_EQ(plan.launches[3].call.results.at(0).buffer, 4);
}

TEST_F(RecordedPlan, ModelThatReturnsItsInputWorksOnACopy) {
  Launch(x, x);
  Returns(Matrix(x));
  const ResolvedPlan plan = Resolved();
  ASSERT_EQ(plan.launches.size(), 2U);
  EXPECT_EQ(plan.launches[0].kind, StepKind::kCopy);
  EXPECT_THAT(BuffersOf(plan.launches[0]), ElementsAre(1, 0));
  EXPECT_THAT(BuffersOf(plan.launches[1]), ElementsAre(1, 1));
}

TEST_F(RecordedPlan, InPlaceOperatorWorksOnACopyOfTheInput) {
  const uint64_t result = Allocate(kCaseBytes);
  Operator("relu_", Matrix(x), Matrix(x));
  Launch(x, result);
  Returns(Matrix(result));
  const ResolvedPlan plan = Resolved();
  ASSERT_EQ(plan.launches.size(), 3U);
  EXPECT_THAT(BuffersOf(plan.launches[0]), ElementsAre(2, 0));
  EXPECT_EQ(plan.launches[1].call.results.at(0).buffer, 2);
  EXPECT_THAT(BuffersOf(plan.launches[2]), ElementsAre(2, 1));
}

TEST_F(RecordedPlan, ChecksTheResultsOfAModel) {
  compiled.form = CandidateForm::kModelNew;
  EXPECT_THAT(Failure(), HasSubstr("forward returns 0 tensors"));
  Returns({.address = x, .shape = {32}, .strides = {1}});
  EXPECT_THAT(Failure(), HasSubstr("shape [32] for output y, but the reference returns [4, 8]"));
  recording.results = {Matrix(x)};
  recording.results[0].dtype = Dtype::kFloat16;
  EXPECT_THAT(Failure(), HasSubstr("returns float16"));
  recording.results = {Matrix(x + 4)};
  EXPECT_THAT(Failure(), HasSubstr("beyond the end of x"));
  recording.results[0].strides = {-8, 1};
  EXPECT_THAT(Failure(), HasSubstr("invalid shape, stride or offset"));
}

TEST_F(RecordedPlan, LauncherMayMultiplyMatricesButNotIntoAnInput) {
  Operator("mm", Matrix(x), Matrix(y));
  EXPECT_THAT(Failure(), HasSubstr("only a ModelNew"));
  recording.steps[0].library = CalledLibrary::kCudnn;
  EXPECT_THAT(Failure(), HasSubstr("no call of cudnn"));
  recording.steps[0].library = CalledLibrary::kCublas;
  EXPECT_EQ(Failure(), "accepted");
  task.ops = LibraryUse::kNone;
  EXPECT_THAT(Failure(), HasSubstr("ops: none"));
  recording.steps[0].results = {Matrix(x)};
  EXPECT_THAT(Failure(), HasSubstr("writes to an input"));
}

TEST_F(RecordedPlan, AllowsOnlyListedOperatorsOfAModel) {
  const uint64_t result = Allocate(kCaseBytes);
  Operator("tanh", Matrix(x), Matrix(result));
  EXPECT_THAT(Failure(), HasSubstr("only a ModelNew"));
  Returns(Matrix(result));
  EXPECT_EQ(Failure(), "accepted");
  task.ops = LibraryUse::kNone;
  EXPECT_THAT(Failure(), HasSubstr("ops: none"));
  recording.steps[0].operator_name = "from_file";
  EXPECT_THAT(Failure(), HasSubstr("`from_file` is not supported"));
}

TEST_F(RecordedPlan, ALaterCallsArgumentIsTheInputOrAnAllocationOfItsSize) {
  const uint64_t result = Allocate(kCaseBytes), other = Allocate(kCaseBytes), small = Allocate(8);
  Launch(x, result);
  Returns(Matrix(result));
  const auto call_on = [&](const std::vector<uint64_t>& arguments) {
    recording.later_calls = {{.arguments = arguments,
                              .steps = {{.arguments = {Hex({arguments[0]}), Hex({result})}}},
                              .results = {Matrix(result)}}};
    return Failure();
  };
  EXPECT_THAT(call_on({other}), HasSubstr("more calls than were requested"));
  request.calls = 2;
  for (const uint64_t valid : {x, other}) {
    EXPECT_EQ(call_on({valid}), "accepted");
    EXPECT_EQ(Resolved().launches.back().arguments[0].buffer, 0);
  }
  for (const uint64_t invalid : {y, small, other + 4})
    EXPECT_THAT(call_on({invalid}), HasSubstr("arguments of a call are invalid"));
  EXPECT_THAT(call_on({other, other}), HasSubstr("arguments of a call are invalid"));
}

TEST_F(RecordedPlan, AOneElementInputKeepsItsSecretValueOnlyIfHostCodeReadIt) {
  task.problem.emplace();
  task.inputs.push_back(
      {.name = "shift", .init = {.kind = InitKind::kUniform, .low = 2, .high = 3}});
  MakeRequest();
  const double value = request.buffers[1].spec.value.value_or(0);
  EXPECT_THAT(value, testing::DoubleNear(2.5, 0.5));
  EXPECT_NE(MakeRecordRequest(task, request.dims, LikeAnH200(), 1)->buffers[1].spec.value, value);
  Launch(x, y);
  Returns(Matrix(y));
  EXPECT_FALSE(Resolved().buffers[1].value);
  recording.read_inputs = {0, 1, 7};
  EXPECT_FALSE(Resolved().buffers[0].value);
  EXPECT_EQ(Resolved().buffers[1].value, value);
}

}  // namespace
}  // namespace warpsmith
