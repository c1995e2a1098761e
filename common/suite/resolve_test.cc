#include "common/suite/resolve.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstring>

#include "common/suite/plan_file.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;
using testing::SizeIs;
using testing::StartsWith;

// y[rows, cols] = x[rows, cols] * scale, as a task, on a device like an H200.
class Resolving : public testing::Test {
 protected:
  Resolving() {
    task.id = TaskId("suite/scale");
    task.inputs = {{.name = "x", .shape = {"rows", "cols"}}};
    task.scalars = {{.name = "scale", .value = 1.5},
                    {.name = "half", .value = 0.5},
                    {.name = "count", .dtype = Dtype::kInt32, .expression = "rows * cols"}};
    task.outputs = {{.name = "y", .shape = {"rows", "cols"}}};
    device.kind = DeviceKind::kCuda;
    device.architecture = "sm_90a";
    device.sm_count = 132;
    device.max_shared_bytes = 232448;
    kernels = {{.name = "scale_rows",
                .parameters = {ParameterType::kPointer, ParameterType::kPointer,
                               ParameterType::kFloat32, ParameterType::kInt32}}};
    plan.launches = {{.kernel = "scale_rows",
                      .grid = {"ceil_div(rows * cols, 256)"},
                      .block = {"256"},
                      .args = {"x", "y", "scale", "count"}}};
  }

  LaunchSpec& launch() { return plan.launches[0]; }

  ResolvedPlan Resolved() {
    auto result = ResolvePlan(plan, kernels, task, dims, device);
    if (const auto* outcome = std::get_if<Outcome>(&result)) {
      ADD_FAILURE() << Describe(*outcome);
      return {};
    }
    return std::get<ResolvedPlan>(result);
  }

  // How it is refused, in one line.
  std::string Refused() {
    const auto result = ResolvePlan(plan, kernels, task, dims, device);
    const auto* outcome = std::get_if<Outcome>(&result);
    EXPECT_TRUE(outcome);
    return outcome ? Describe(*outcome) : "";
  }

  Task task;
  Dims dims{{"rows", 100}, {"cols", 7}};
  DeviceFacts device;
  std::vector<KernelInfo> kernels;
  Plan plan;
};

TEST_F(Resolving, WhatIsUpdatedInPlaceCanBeWritten) {
  task.outputs[0].name = "x";
  launch().args[1] = "x";
  for (const auto& argument : {0, 1})
    EXPECT_EQ(Resolved().launches.at(0).arguments.at(argument).buffer, 1);
  launch().args[1] = "y";
  EXPECT_THAT(Refused(), HasSubstr("write one of x"));
}

TEST_F(Resolving, GivesNumbersForOneCase) {
  plan.let = {{"per_block", "2 * warp_size"},
              {"blocks", "min(sm_count, ceil_div(rows, per_block))"}};
  plan.temps = {{.name = "partial", .shape = {"blocks", "2"}}};
  plan.zero = {"partial"};
  launch().grid = {"blocks", "3"};
  const auto resolved = Resolved();
  ASSERT_THAT(resolved.buffers, SizeIs(3));
  EXPECT_EQ(resolved.buffers[0].role, BufferRole::kInput);
  EXPECT_EQ(resolved.buffers[2].shape, (std::vector<int64_t>{2, 2}));
  EXPECT_TRUE(resolved.buffers[2].zero);
  ASSERT_THAT(resolved.launches, SizeIs(1));
  const auto& out = resolved.launches[0];
  EXPECT_EQ(out.grid, (std::array<uint32_t, 3>{2, 3, 1}));
  EXPECT_EQ(out.block, (std::array<uint32_t, 3>{256, 1, 1}));
  EXPECT_EQ(out.arguments[0].buffer, 0);
  EXPECT_EQ(out.arguments[1].buffer, 1);
  float scale = 0;
  int32_t count = 0;
  std::memcpy(&scale, out.arguments[2].bits.data(), 4);
  std::memcpy(&count, out.arguments[3].bits.data(), 4);
  EXPECT_EQ(scale, 1.5f);
  EXPECT_EQ(count, 700);
}

TEST_F(Resolving, ACaseOfZeroElementsLaunchesNothing) {
  dims["rows"] = 0;
  EXPECT_THAT(Resolved().launches, SizeIs(0));
  launch().block = {"min(rows, 32)"};  // nobody misses a block that is never launched
  EXPECT_THAT(Resolved().launches, SizeIs(0));
  launch().grid = {"1"};
  EXPECT_THAT(Refused(), HasSubstr("block: x is 0; at least 1"));
}

TEST_F(Resolving, ArgumentsMustFitTheKernel) {
  launch().args = {"x", "y", "scale"};
  EXPECT_EQ(Refused(), "rejected: launch 1 (scale_rows): args: 3 arguments; the kernel takes 4");
  launch().args = {"x", "7", "scale", "count"};
  EXPECT_THAT(Refused(), HasSubstr("args: argument 2 (`7`): the kernel takes a pointer here; write "
                                   "one of x, y"));
  launch().args = {"x", "y", "y", "count"};
  EXPECT_THAT(Refused(),
              HasSubstr("argument 3 (`y`): is a buffer, but the kernel takes a scalar of "
                        "type float32"));
  launch().args = {"x", "y", "scale", "half"};
  EXPECT_THAT(Refused(), HasSubstr("argument 4 (`half`): 0.5 does not fit into int32"));
  launch().args = {"x", "y", "scale", "rows * 1000000000"};
  EXPECT_THAT(Refused(), HasSubstr("100000000000 does not fit into int32"));
  launch().args = {"x", "y", "scale", "scale * 2"};
  EXPECT_THAT(Refused(), HasSubstr("`scale` is not known here"));
  launch().args = {"x", "y", "rows", "count"};  // a whole number becomes a float
  Resolved();
  kernels[0].parameters[3] = ParameterType::kUnsupported;
  EXPECT_THAT(Refused(), HasSubstr("unsupported type"));
}

TEST_F(Resolving, APointerMustFitItsBuffersNumbers) {
  using enum ParameterType;
  const auto takes = [&](Dtype dtype, ParameterType pointee) {
    task.inputs[0].dtype = dtype;
    kernels[0].pointees = {pointee, kUnsupported, kUnsupported, kUnsupported};
    return std::holds_alternative<ResolvedPlan>(ResolvePlan(plan, kernels, task, dims, device));
  };
  EXPECT_FALSE(takes(Dtype::kInt64, kInt32));
  EXPECT_EQ(Refused(),
            "rejected: launch 1 (scale_rows): args: argument 1 (`x`): holds int64, but the kernel "
            "takes a pointer to int32 here; take a pointer to int64");
  for (const auto& [dtype, pointee] : {std::pair{Dtype::kFloat32, kFloat64},
                                       {Dtype::kInt32, kInt64},
                                       {Dtype::kInt32, kFloat32},
                                       {Dtype::kBFloat16, kFloat16},
                                       {Dtype::kFloat16, kFloat32},
                                       {Dtype::kFloat32, kBool}})
    EXPECT_FALSE(takes(dtype, pointee)) << ToString(dtype) << " as " << ToString(pointee);
  // Bits, bytes, pairs for packed arithmetic, and types that are no numbers.
  for (const auto& [dtype, pointee] : {std::pair{Dtype::kFloat32, kFloat32},
                                       {Dtype::kFloat32, kUint32},
                                       {Dtype::kFloat32, kUint8},
                                       {Dtype::kBFloat16, kUint16},
                                       {Dtype::kBFloat16, kUint32},
                                       {Dtype::kInt8, kInt32},
                                       {Dtype::kBool, kUint8},
                                       {Dtype::kUint8, kBool},
                                       {Dtype::kInt64, kUnsupported}})
    EXPECT_TRUE(takes(dtype, pointee)) << ToString(dtype) << " as " << ToString(pointee);
  plan.temps = {{.name = "t", .dtype = Dtype::kInt64, .shape = {"1"}}};
  launch().args[0] = "t";
  EXPECT_TRUE(takes(Dtype::kFloat32, kFloat64)) << "a temp is its author's own";
}

TEST_F(Resolving, ARealNumberIsAnArgument) {
  launch().args = {"x", "y", "0.01", "2e2"};
  const auto resolved = Resolved();
  float scale = 0;
  int32_t count = 0;
  std::memcpy(&scale, resolved.launches[0].arguments[2].bits.data(), 4);
  std::memcpy(&count, resolved.launches[0].arguments[3].bits.data(), 4);
  EXPECT_EQ(scale, 0.01f);
  EXPECT_EQ(count, 200);
  launch().args = {"x", "y", "0.01", "0.5"};
  EXPECT_THAT(Refused(), HasSubstr("argument 4 (`0.5`): 0.5 does not fit into int32"));
}

TEST_F(Resolving, UnknownKernelsAndNamesAreRejected) {
  launch().kernel = "scale_row";
  EXPECT_EQ(Refused(), "rejected: launch 1 (scale_row): kernel: the source defines no such kernel");
  launch().kernel = "scale_rows";
  launch().grid = {"depth"};
  EXPECT_THAT(Refused(),
              HasSubstr("launch 1 (scale_rows): grid: in `depth`: `depth` is not known"));
  launch().grid = {"1"};
  plan.let = {{"later", "sooner"}, {"sooner", "1"}};
  EXPECT_THAT(Refused(), HasSubstr("let later: "));
  plan.let = {{"rows", "1"}};
  EXPECT_THAT(Refused(), HasSubstr("taken already"));
  plan.let = {{"x", "1"}};
  EXPECT_THAT(Refused(), HasSubstr("taken already"));
  plan.let = {};
  plan.temps = {{.name = "y", .shape = {"1"}}};
  EXPECT_THAT(Refused(), HasSubstr("temp y: the name is taken"));
  plan.temps = {};
  plan.zero = {"x"};
  EXPECT_THAT(Refused(), HasSubstr("zero x: an input"));
  plan.zero = {"z"};
  EXPECT_THAT(Refused(), HasSubstr("zero z: there is no such"));
}

// Refused before any launch, with the limit in the text.
TEST_F(Resolving, LimitsOfCudaAreRejected) {
  const auto with = [&](std::vector<std::string> grid, std::vector<std::string> block) {
    launch().grid = std::move(grid);
    launch().block = std::move(block);
  };
  with({"2147483647", "65535", "65535"}, {"1024"});
  Resolved();
  with({"2147483648"}, {"1"});
  EXPECT_THAT(Refused(),
              StartsWith("rejected: launch 1 (scale_rows): grid: x is 2147483648; at most"));
  with({"1", "65536"}, {"1"});
  EXPECT_THAT(Refused(), HasSubstr("grid: y is 65536; at most 65535"));
  with({"1"}, {"2048", "1", "1"});
  EXPECT_THAT(Refused(),
              StartsWith("rejected: launch 1 (scale_rows): block: x is 2048; at most 1024"));
  with({"1"}, {"33", "32"});
  EXPECT_THAT(Refused(), HasSubstr("block: 1056 threads; at most 1024"));
  with({"1"}, {"1", "1", "65"});
  EXPECT_THAT(Refused(), HasSubstr("block: z is 65; at most 64"));
  with({"rows - 200"}, {"1"});
  EXPECT_THAT(Refused(), HasSubstr("grid: x is -100, below zero"));
  with({"9223372036854775807 * rows"}, {"1"});
  EXPECT_THAT(Refused(), HasSubstr("64 bits"));
  with({"rows / (cols - 7)"}, {"1"});
  EXPECT_THAT(Refused(), HasSubstr("division by zero"));
}

TEST_F(Resolving, LimitsOfThisDeviceAreResourceErrors) {
  launch().shared = "49152";
  kernels[0].static_shared_bytes = 4;
  EXPECT_EQ(Resolved().launches[0].shared_bytes, 49152u);
  launch().shared = "232448 - 4";
  EXPECT_EQ(Resolved().launches[0].shared_bytes, 232444u);
  launch().shared = "232449 - 4";
  EXPECT_THAT(Refused(), StartsWith("resource_error: launch 1 (scale_rows): shared: 232445 dynamic "
                                    "and 4 static bytes; this device allows 232448 per block"));
  launch().shared = "9223372036854775807";
  EXPECT_THAT(Refused(), StartsWith("resource_error"));
  launch().shared = "-1";
  EXPECT_THAT(Refused(), StartsWith("rejected"));
  launch().shared = "max_shared - 4";
  Resolved();
  device.max_shared_bytes = 65536;
  launch().shared = "100000";
  EXPECT_THAT(Refused(), HasSubstr("this device allows 65536 per block"));

  launch().shared = "0";
  launch().block = {"512"};
  kernels[0].max_threads_per_block = 256;
  EXPECT_THAT(Refused(),
              StartsWith("resource_error: launch 1 (scale_rows): block: 512 threads; this "
                         "kernel allows 256"));
  kernels[0].max_threads_per_block = -1;
  device.max_threads_per_block = 256;
  EXPECT_THAT(Refused(), HasSubstr("this device allows 256"));
}

TEST_F(Resolving, TempsAreBoundedByTheTask) {
  plan.temps = {{.name = "t", .dtype = Dtype::kUint8, .shape = {"64 * 1024 * 1024"}}};
  Resolved();
  plan.temps.push_back({.name = "u", .dtype = Dtype::kUint8, .shape = {"1"}});
  EXPECT_THAT(Refused(), StartsWith("resource_error: temp u: shape: temps take 67108865 bytes"));
  plan.temps = {{.name = "t", .shape = {"1000000000", "1000000000", "1000000000"}}};
  EXPECT_THAT(Refused(), StartsWith("rejected: temp t: shape: "));
  plan.temps = {{.name = "t", .shape = {"1000000000", "1000000000", "1000000000", "0"}}};
  EXPECT_THAT(Refused(), StartsWith("rejected: temp t: shape: "));
  plan.temps = {{.name = "t", .shape = {"0", "1000"}}};
  EXPECT_EQ(BytesOf(Resolved().buffers[2]), 0u);
  plan.temps = {{.name = "t", .shape = {"rows - 101"}}};
  EXPECT_THAT(Refused(), HasSubstr("below zero"));
}

TEST_F(Resolving, TempsMayTakeHalfOfAGpuOrWhatTheTaskStates) {
  device.memory_bytes = int64_t{8} << 30;
  plan.temps = {{.name = "t", .dtype = Dtype::kUint8, .shape = {"4 << 30"}}};
  EXPECT_EQ(Resolved().temp_limit_bytes, int64_t{4} << 30);
  device.memory_bytes -= 2;
  EXPECT_THAT(Refused(), StartsWith("resource_error: temp t: shape: temps take"));
  task.temp_bytes = int64_t{1} << 30;
  device.kind = DeviceKind::kHost;
  EXPECT_EQ(TempLimitOn(device, task, 0), task.temp_bytes);
}

TEST(TempLimit, AllowsSmallCasesALargerMultiple) {
  constexpr int64_t kMiB = int64_t{1} << 20;
  EXPECT_EQ(TempLimit(0), 64 * kMiB);
  EXPECT_EQ(TempLimit(25 * kMiB), 1600 * kMiB);
  EXPECT_EQ(TempLimit(100 * kMiB), 2048 * kMiB);
  EXPECT_EQ(TempLimit(1024 * kMiB), 16384 * kMiB);
}

TEST_F(Resolving, ClustersNeedADeviceThatHasThem) {
  launch().grid = {"8"};
  launch().cluster = {"4"};
  EXPECT_EQ(Resolved().launches[0].cluster[0], 4u);
  launch().cluster = {"3"};
  EXPECT_THAT(Refused(),
              StartsWith("rejected: launch 1 (scale_rows): cluster: grid x is 8, not a"));
  launch().cluster = {"8", "2"};
  EXPECT_THAT(Refused(), StartsWith("rejected"));
  launch().cluster = {"2"};
  device.architecture = "sm_86";
  EXPECT_THAT(Refused(), StartsWith("resource_error: launch 1 (scale_rows): cluster: sm_86"));
  device.kind = DeviceKind::kHost;
  EXPECT_THAT(Refused(), StartsWith("resource_error"));
  launch().cluster = {"1"};
  Resolved();
}

// The same task, and steps of the library's on buffers of these shapes; all are temps but x and y.
class LibrarySteps : public Resolving {
 protected:
  LibrarySteps() { dims = {{"rows", 6}, {"cols", 4}}; }
  std::string Step(LibraryOp op, std::vector<std::vector<std::string>> shapes,
                   std::map<std::string, std::vector<std::string>> settings = {}) {
    plan.temps.clear();
    LaunchSpec step{.op = op, .settings = std::move(settings)};
    for (size_t i = 0; i < shapes.size(); ++i) {
      const std::string name(1, static_cast<char>('a' + i));
      plan.temps.push_back({.name = name, .shape = shapes[i]});
      step.args.push_back(name);
    }
    step.out = step.args.back();
    step.args.pop_back();
    plan.launches = {step};
    const auto result = ResolvePlan(plan, kernels, task, dims, device);
    const auto* outcome = std::get_if<Outcome>(&result);
    return outcome ? Describe(*outcome) : "fits";
  }
};

TEST_F(LibrarySteps, AttentionChecksItsHeadsMaskAndSettings) {
  constexpr LibraryOp kOp = LibraryOp::kScaledDotProductAttention;
  const std::vector<std::string> query = {"6", "5", "8"}, key = {"2", "7", "8"}, mask = {"5", "7"};
  EXPECT_EQ(Step(kOp, {query, query, query, query}, {{"is_causal", {"1"}}, {"scale", {"0.5"}}}),
            "fits");
  EXPECT_EQ(Step(kOp, {query, key, key, mask, query}, {{"enable_gqa", {"1"}}}), "fits");
  EXPECT_THAT(Step(kOp, {query, key, key, query}), HasSubstr("expected [6, 7, 8]"));
  EXPECT_THAT(Step(kOp, {key, query, query, key}, {{"enable_gqa", {"1"}}}), HasSubstr("divides"));
  EXPECT_THAT(Step(kOp, {query, query, query, mask, query}), HasSubstr("expected [6, 5, 5]"));
  EXPECT_THAT(Step(kOp, {query, query, query, {"5"}, query}, {{"is_causal", {"1"}}}),
              HasSubstr("excludes a mask"));
  EXPECT_THAT(Step(kOp, {query, query, query, query}, {{"scale", {"rows"}}}),
              HasSubstr("write a number"));
  EXPECT_THAT(Step(kOp, {{"8"}, {"8"}, {"8"}, {"8"}}), HasSubstr("[batch, heads, rows, width]"));
}

TEST_F(LibrarySteps, ProductsFitByTheirShapes) {
  EXPECT_EQ(Step(LibraryOp::kMm, {{"2", "3"}, {"3", "5"}, {"2", "5"}}), "fits");
  EXPECT_EQ(Step(LibraryOp::kMm, {{"2", "3"}, {"5", "3"}, {"2", "5"}}),
            "rejected: launch 1 (mm): `b` has shape [5, 3]; expected [3, 3]");
  EXPECT_EQ(Step(LibraryOp::kMm, {{"2", "3"}, {"3", "5"}, {"5", "2"}}),
            "rejected: launch 1 (mm): `c` has shape [5, 2]; expected [2, 5]");
  EXPECT_THAT(Step(LibraryOp::kMm, {{"6"}, {"3", "5"}, {"2", "5"}}),
              HasSubstr("`a` has shape [6]; expected [rows, columns]"));
  EXPECT_EQ(Step(LibraryOp::kAddmm, {{"5"}, {"2", "3"}, {"3", "5"}, {"2", "5"}}), "fits");
  EXPECT_THAT(Step(LibraryOp::kAddmm, {{"2"}, {"2", "3"}, {"3", "5"}, {"2", "5"}}),
              HasSubstr("`a` has shape [2]; expected [2, 5] or its last dimensions"));
  EXPECT_EQ(Step(LibraryOp::kBmm, {{"7", "2", "3"}, {"7", "3", "5"}, {"7", "2", "5"}}), "fits");
  EXPECT_THAT(Step(LibraryOp::kBmm, {{"7", "2", "3"}, {"1", "3", "5"}, {"7", "2", "5"}}),
              HasSubstr("expected [7, 3, 5]"));
  EXPECT_EQ(Step(LibraryOp::kBaddbmm,
                 {{"7", "1", "5"}, {"7", "2", "3"}, {"7", "3", "5"}, {"7", "2", "5"}}),
            "fits");
  EXPECT_EQ(Step(LibraryOp::kLinear, {{"7", "2", "3"}, {"5", "3"}, {"5"}, {"7", "2", "5"}}),
            "fits");
  EXPECT_THAT(Step(LibraryOp::kLinear, {{"2", "3"}, {"3", "5"}, {"2", "5"}}),
              HasSubstr("`b` has shape [3, 5]; expected [3, 3]"));
}

TEST_F(LibrarySteps, ConvolutionsSayTheSizeThatTheyMake) {
  EXPECT_EQ(Step(LibraryOp::kConv2d,
                 {{"2", "4", "9", "8"}, {"6", "2", "3", "3"}, {"6"}, {"2", "6", "5", "3"}},
                 {{"stride", {"2"}}, {"padding", {"1", "0"}}, {"groups", {"2"}}}),
            "fits");
  EXPECT_EQ(
      Step(LibraryOp::kConv2d, {{"2", "4", "9", "8"}, {"6", "4", "3", "3"}, {"2", "6", "9", "8"}}),
      "rejected: launch 1 (conv2d): `c` has shape [2, 6, 9, 8]; expected [2, 6, 7, 6]");
  EXPECT_EQ(Step(LibraryOp::kConvTranspose1d, {{"2", "4", "5"}, {"4", "3", "3"}, {"2", "3", "11"}},
                 {{"stride", {"2"}},
                  {"padding", {"1"}},
                  {"output_padding", {"1"}},
                  {"dilation", {"cols / 4"}}}),
            "rejected: launch 1 (conv_transpose1d): `c` has shape [2, 3, 11]; expected [2, 3, 10]");
  EXPECT_THAT(Step(LibraryOp::kConv1d, {{"2", "4", "5"}, {"3", "4", "6"}, {"2", "3", "1"}}),
              HasSubstr("is larger than `a`"));
  EXPECT_THAT(Step(LibraryOp::kConv1d, {{"2", "4", "5"}, {"3", "1", "3"}, {"2", "3", "3"}},
                   {{"groups", {"3"}}}),
              HasSubstr("groups is 3, which divides"));
  EXPECT_THAT(Step(LibraryOp::kConv1d, {{"2", "4", "5"}, {"3", "4", "3"}, {"2", "3", "3"}},
                   {{"stride", {"rows - 6"}}}),
              HasSubstr("stride is 0; it may be 1 to"));
  EXPECT_THAT(Step(LibraryOp::kConv3d, {{"2"}, {"2"}, {"2"}}, {{"padding", {"1", "1"}}}),
              HasSubstr("padding: 2 numbers; write one, or 3"));
}

TEST_F(LibrarySteps, ReadAndWriteWhatThePlanMayOnly) {
  plan.launches = {{.args = {"x", "x"}, .op = LibraryOp::kMm, .out = "x"}};
  EXPECT_THAT(Refused(), HasSubstr("out: `x` is an input; write an output or a temp"));
  plan.launches[0].out = "scale";
  EXPECT_THAT(Refused(), HasSubstr("`scale` is not a buffer; write one of x, y"));
  plan.launches[0] = {.args = {"x", "y"}, .op = LibraryOp::kMm, .out = "y"};
  EXPECT_THAT(Refused(), HasSubstr("`y` is also an operand of this step"));
  plan.launches[0].args = {"x"};
  EXPECT_THAT(Refused(), HasSubstr("args: 1 operands; it takes 2"));
  plan.launches[0] = {.args = {"x", "x"}, .op = LibraryOp::kLinear, .out = "y"};
  task.outputs[0].dtype = Dtype::kFloat16;
  EXPECT_THAT(Refused(), HasSubstr("`y` has dtype float16; expected float32, as in `x`"));
  task.inputs[0].dtype = Dtype::kInt64;
  EXPECT_THAT(Refused(),
              HasSubstr("`x` has dtype int64; library steps need a floating-point dtype"));
  task.ops = LibraryUse::kNone;
  EXPECT_THAT(Refused(), HasSubstr("this task allows no library steps"));
}

TEST_F(LibrarySteps, UseTheBaselinesPrecisionUnlessAnOutputMustBeExact) {
  plan.temps = {{.name = "w", .shape = {"cols", "cols"}}};
  plan.launches = {{.args = {"x", "w"}, .op = LibraryOp::kMm, .out = "y"}};
  EXPECT_EQ(Resolved().precision, Precision::kPytorch);
  task.outputs[0].compare = CompareKind::kExact;
  EXPECT_EQ(Resolved().precision, Precision::kFull);
}

TEST_F(LibrarySteps, NothingToWriteIsNoStep) {
  dims["rows"] = 0;
  plan.temps = {{.name = "w", .shape = {"cols", "cols"}}};
  plan.launches = {{.args = {"x", "w"}, .op = LibraryOp::kMm, .out = "y"}};
  task.precision = Precision::kTf32;
  EXPECT_THAT(Resolved().launches, SizeIs(0));
  dims["rows"] = 3;
  const ResolvedPlan resolved = Resolved();
  EXPECT_EQ(resolved.precision, Precision::kTf32);
  ASSERT_THAT(resolved.launches, SizeIs(1));
  EXPECT_EQ(resolved.launches[0].arguments[1].buffer, 2);
  EXPECT_EQ(resolved.launches[0].arguments[2].buffer, 1);
}

TEST_F(Resolving, ForeignDimsAreNobodysCandidatesFault) {
  dims.erase("cols");
  EXPECT_THAT(Refused(), StartsWith("infrastructure"));
}

TEST(ComputeCapability, IsReadFromANameAndFromNothingElse) {
  EXPECT_EQ(ComputeCapability("sm_90"), 90);
  EXPECT_EQ(ComputeCapability("sm_90a"), 90);
  EXPECT_EQ(ComputeCapability("sm_120f"), 120);
  for (const char* name :
       {"", "sm_", "sm_a", "x86_64", "native", "sm_90ab", "sm_90 ", "compute_90"})
    EXPECT_EQ(ComputeCapability(name), std::nullopt) << name;
}

}  // namespace
}  // namespace warpsmith
