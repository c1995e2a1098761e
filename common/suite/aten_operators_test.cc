#include "common/suite/aten_operators.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

namespace warpsmith {
namespace {

using testing::HasSubstr;

OperatorArgument TensorOperand(BufferView view) {
  return {.kind = OperatorArgumentKind::kTensor, .tensors = {std::move(view)}};
}

BufferView VectorView(int32_t buffer, int64_t size = 4) {
  return {.buffer = buffer, .shape = {size}, .strides = {1}};
}

OperatorCall UnaryCall(const char* name, BufferView from = VectorView(0),
                       BufferView to = VectorView(1)) {
  return {.name = name, .arguments = {TensorOperand(std::move(from))}, .results = {std::move(to)}};
}

// Returns an empty string for a call that passes both checks.
std::string RefusalOfCall(const OperatorCall& call) {
  const std::vector<BufferSpec> buffers = {
      {.name = "x", .role = BufferRole::kInput, .shape = {4}},
      {.name = "y", .role = BufferRole::kOutput, .shape = {4}}};
  Status checked = CheckOperatorCall(call);
  if (checked) checked = CheckOperatorViews(call, buffers);
  return checked ? "" : checked.error().message;
}

TEST(AtenOperators, ListHasClassesAndNoCommentWords) {
  EXPECT_EQ(ClassOfOperator("cat"), OperatorClass::kMovement);
  EXPECT_EQ(ClassOfOperator("add.Tensor"), OperatorClass::kPointwise);
  EXPECT_EQ(ClassOfOperator("rnn_relu.input"), OperatorClass::kGeneral);
  for (const char* word : {"", "#", "These", "[general]"}) EXPECT_FALSE(ClassOfOperator(word));
}

TEST(AtenOperators, RejectsOperatorsThatReachTheHostOrDrawRandomNumbers) {
  for (const char* name : {"_local_scalar_dense", "from_file", "set_.source_Storage", "as_strided",
                           "_unsafe_index.Tensor", "index_put_", "scatter.src", "nonzero",
                           "max_unpool2d", "rand_like", "native_dropout", "resize_", "relu.out"})
    EXPECT_THAT(RefusalOfCall(UnaryCall(name)), HasSubstr("is not supported")) << name;
}

TEST(AtenOperators, ViewsMustLieInsideTheirBuffers) {
  EXPECT_EQ(RefusalOfCall(UnaryCall("relu")), "");
  EXPECT_EQ(RefusalOfCall(UnaryCall("relu", {.shape = {1000}, .strides = {0}})), "");
  EXPECT_THAT(RefusalOfCall(UnaryCall("relu", VectorView(0, 5))), HasSubstr("beyond the end of x"));
  EXPECT_THAT(RefusalOfCall(UnaryCall("relu", VectorView(2))), HasSubstr("no buffer"));
  EXPECT_THAT(RefusalOfCall(UnaryCall("relu", VectorView(-1))), HasSubstr("no buffer"));
  EXPECT_THAT(RefusalOfCall(UnaryCall("relu", VectorView(1), VectorView(0))),
              HasSubstr("writes to an input"));
  const int64_t huge = int64_t{1} << 62;
  for (const BufferView& view :
       {BufferView{.offset = -4}, BufferView{.offset = 2},
        BufferView{.shape = {2}, .strides = {-1}}, BufferView{.shape = {5}, .strides = {huge}},
        BufferView{.shape = {huge, 4}, .strides = {0, 0}},
        BufferView{.shape = {2, 2}, .strides = {1}}})
    EXPECT_THAT(RefusalOfCall(UnaryCall("relu", view)), HasSubstr("invalid shape"));
}

TEST(AtenOperators, InPlaceOperatorCannotHideItsWrite) {
  EXPECT_EQ(RefusalOfCall(UnaryCall("relu_", VectorView(1))), "");
  EXPECT_THAT(RefusalOfCall(UnaryCall("relu_")), HasSubstr("must be its first argument"));
}

TEST(AtenOperators, RejectsMasksAsIndices) {
  OperatorCall call = UnaryCall("index.Tensor");
  call.arguments.push_back({.kind = OperatorArgumentKind::kTensors,
                            .tensors = {{.buffer = -1, .shape = {-1}}, {.dtype = Dtype::kInt64}}});
  EXPECT_EQ(RefusalOfCall(call), "");
  call.arguments[1].tensors[1].dtype = Dtype::kBool;
  EXPECT_THAT(RefusalOfCall(call), HasSubstr("torch.where"));
}

TEST(AtenOperators, RecurrentLayerNeedsAllItsWeights) {
  const auto view = [](std::vector<int64_t> shape) {
    return BufferView{.shape = shape, .strides = std::vector<int64_t>(shape.size(), 0)};
  };
  const auto number = [](int64_t value) {
    return OperatorArgument{.kind = OperatorArgumentKind::kInteger, .integers = {value}};
  };
  OperatorCall call = UnaryCall("gru.input", view({7, 2, 5}));
  call.arguments.push_back(TensorOperand(view({1, 2, 3})));
  call.arguments.push_back(
      {.kind = OperatorArgumentKind::kTensors, .tensors = {view({9, 5}), view({9, 3})}});
  for (const int64_t value : {0, 1, 0, 0, 0, 0}) call.arguments.push_back(number(value));
  EXPECT_EQ(RefusalOfCall(call), "");
  for (const size_t flag : {size_t{3}, size_t{4}, size_t{7}, size_t{8}}) {
    OperatorCall other = call;
    ++other.arguments[flag].integers[0];
    EXPECT_THAT(RefusalOfCall(other), HasSubstr("do not fit")) << flag;
  }
}

TEST(AtenOperators, OpsNoneForbidsComputationButNotCopies) {
  ResolvedPlan plan;
  const auto add = [&](const char* name) {
    plan.launches.push_back({.kind = StepKind::kOperatorCall, .call = UnaryCall(name)});
  };
  const Task strict{.ops = LibraryUse::kNone};
  add("clone");
  EXPECT_EQ(OperatorsRefusal(strict, plan), std::nullopt);
  add("relu");
  add("clone");
  EXPECT_THAT(OperatorsRefusal(strict, plan).value_or(""), HasSubstr("`relu`"));
  EXPECT_EQ(OperatorsRefusal(Task(), plan), std::nullopt);
  EXPECT_THAT(OperatorNames(plan), testing::ElementsAre("clone", "relu"));
  plan.launches[0].setup = plan.launches[1].setup = true;
  EXPECT_THAT(OperatorNames(plan), testing::ElementsAre("clone"));
}

class OpsLibraries : public testing::Test {
 protected:
  static constexpr int32_t kInput = 0, kWeight = 1, kFirstTemp = 2, kSecondTemp = 3;

  ResolvedLaunch& Add(const char* name, int32_t from, int32_t to) {
    return plan_.launches.emplace_back(
        ResolvedLaunch{.kind = StepKind::kOperatorCall,
                       .call = UnaryCall(name, VectorView(from), VectorView(to))});
  }
  [[nodiscard]] std::string Refusal() const {
    return OperatorsRefusal({.ops = LibraryUse::kLibraries}, plan_).value_or("");
  }

  ResolvedPlan plan_{.buffers = {{.role = BufferRole::kInput},
                                 {.role = BufferRole::kInput, .weight = true},
                                 {.role = BufferRole::kTemp},
                                 {.role = BufferRole::kTemp}}};
};

TEST_F(OpsLibraries, AllowsLibraryCallsAndOperatorsOnWeights) {
  Add("rsqrt", kWeight, kFirstTemp);
  Add("neg", kFirstTemp, kFirstTemp);
  Add("mm", kInput, kSecondTemp).call.library = CalledLibrary::kCublas;
  EXPECT_EQ(Refusal(), "");
  Add("relu", kSecondTemp, kSecondTemp);
  EXPECT_THAT(Refusal(), HasSubstr("`relu`"));
}

TEST_F(OpsLibraries, FollowsAnInputThroughCopies) {
  Add("clone", kInput, kFirstTemp);
  plan_.launches.push_back(
      {.arguments = {{.buffer = kSecondTemp}, {.buffer = kFirstTemp}}, .kind = StepKind::kCopy});
  EXPECT_EQ(Refusal(), "");
  Add("relu", kSecondTemp, kSecondTemp);
  EXPECT_THAT(Refusal(), HasSubstr("`relu`"));
}

TEST_F(OpsLibraries, RefusesMemoryThatAKernelCanWrite) {
  for (const ResolvedArgument& argument :
       {ResolvedArgument{.buffer = kFirstTemp}, {.pointers = {{.buffer = kFirstTemp}}}}) {
    plan_.launches = {{.arguments = {{.buffer = kWeight}, argument}}};
    Add("neg", kWeight, kSecondTemp);
    EXPECT_EQ(Refusal(), "");
    Add("relu", kFirstTemp, kFirstTemp);
    EXPECT_THAT(Refusal(), HasSubstr("`relu`"));
  }
}

}  // namespace
}  // namespace warpsmith
