// Runs ATen operator steps through the runner's library, on the CPU.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <bit>
#include <string>
#include <utility>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/suite/aten_operators.h"
#include "evaluator/runner/open_library.h"

namespace warpsmith {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using Kind = OperatorArgumentKind;

const BufferView kMatrix{.buffer = 0, .shape = {2, 2}, .strides = {2, 1}};
const BufferView kRow{.buffer = 0, .offset = 8, .shape = {2}, .strides = {1}};
const BufferView kResult{.buffer = 1, .shape = {2, 2}, .strides = {2, 1}};

OperatorArgument Operand(const BufferView& view) {
  return {.kind = Kind::kTensor, .tensors = {view}};
}
OperatorArgument Whole(int64_t value) { return {.kind = Kind::kInteger, .integers = {value}}; }
OperatorArgument Real(double value) { return {.kind = Kind::kReal, .reals = {value}}; }
OperatorArgument Flag(bool value) { return {.kind = Kind::kBoolean, .integers = {value ? 1 : 0}}; }

class OperatorSteps : public testing::Test {
 protected:
  void SetUp() override {
    auto opened = OpenLibrary(-1, 1);
    ASSERT_TRUE(opened) << opened.error().message;
    library_ = std::move(*opened);
  }

  // The input is [[1, -2], [3, 4]], and the output starts as 9s. `shift` misaligns all buffers.
  // Returns the outcome's description, or an empty string if the step ran.
  std::string Execute(OperatorCall call, size_t shift = 0) {
    alignas(256) std::array<std::array<float, 64>, 3> memory{};
    std::ranges::copy(std::array{1.F, -2.F, 3.F, 4.F}, memory[0].begin() + shift);
    memory[1].fill(9);
    memory[2].fill(std::bit_cast<float>(0x7f7f7f7f));
    ResolvedPlan plan;
    std::vector<void*> buffers;
    for (const BufferRole role : {BufferRole::kInput, BufferRole::kOutput, BufferRole::kTemp}) {
      buffers.push_back(memory.at(buffers.size()).data() + shift);
      plan.buffers.push_back({.role = role, .shape = {4}});
    }
    plan.launches.push_back({.kind = StepKind::kOperatorCall, .call = std::move(call)});
    library_->Begin(plan);
    auto refused = library_->MakeReady(buffers);
    dry_run_passed_ = !refused;
    EXPECT_THAT(memory[1], testing::Each(9));
    if (!refused) refused = library_->Do(0, buffers);
    EXPECT_THAT(std::span(memory[0]).subspan(shift, 4), ElementsAre(1, -2, 3, 4));
    std::ranges::copy(std::span(memory[1]).subspan(shift, 4), output_.begin());
    return refused ? Describe(*refused) : "";
  }

  std::unique_ptr<Library> library_;
  std::array<float, 4> output_{};
  bool dry_run_passed_ = false;
};

TEST_F(OperatorSteps, ComputeOnViewsAtAnyAlignment) {
  const BufferView transposed{.buffer = 1, .shape = {2, 2}, .strides = {1, 2}};
  for (const size_t shift : {size_t{0}, size_t{1}}) {
    EXPECT_EQ(
        Execute({"add.Tensor", {Operand(kMatrix), Operand(kRow), Whole(2)}, {transposed}}, shift),
        "");
    EXPECT_THAT(output_, ElementsAre(7, 9, 6, 12));
    EXPECT_EQ(Execute({"mul_.Tensor", {Operand(kResult), Real(0.5)}, {kResult}}, shift), "");
    EXPECT_THAT(output_, testing::Each(4.5));
    EXPECT_EQ(
        Execute({"linear", {Operand(kMatrix), Operand(kMatrix), Operand(kRow)}, {kResult}}, shift),
        "");
    EXPECT_THAT(output_, ElementsAre(8, -1, -2, 29));
    const BufferView values{.buffer = 1, .shape = {2}, .strides = {1}};
    const BufferView indices{.buffer = 2, .dtype = Dtype::kInt64, .shape = {2}, .strides = {1}};
    EXPECT_EQ(Execute({"max.dim", {Operand(kMatrix), Whole(1)}, {values, indices}}, shift), "");
    EXPECT_THAT(output_, ElementsAre(1, 4, 9, 9));
  }
  // The out= overloads of these two operators cannot write to such results.
  const BufferView number{.buffer = 1};
  EXPECT_EQ(Execute({"mse_loss", {Operand(kMatrix), Operand(kResult)}, {number}}), "");
  EXPECT_THAT(output_, ElementsAre(61.5, 9, 9, 9));
  const BufferView volume{.buffer = 0, .shape = {1, 1, 2, 2}, .strides = {4, 4, 2, 1}};
  const BufferView turned{.buffer = 1, .shape = {1, 1, 2, 2}, .strides = {4, 4, 1, 2}};
  EXPECT_EQ(Execute({"avg_pool3d", {Operand(volume), Whole(1)}, {turned}}), "");
  EXPECT_THAT(output_, ElementsAre(1, 3, -2, 4));
  // A normalization in training mode must not update statistics that lie in an input.
  EXPECT_EQ(Execute({"batch_norm",
                     {Operand(kMatrix),
                      {},
                      {},
                      Operand(kRow),
                      Operand(kRow),
                      Flag(true),
                      Real(0.1),
                      Real(0),
                      Flag(false)},
                     {kResult}}),
            "");
  EXPECT_THAT(output_, testing::Pointwise(testing::FloatEq(), {-1, -1, 1, 1}));
}

TEST_F(OperatorSteps, CudnnStepAppliesItsEpilogueAndChecksItsShapes) {
  // The image has one channel of 2 x 2 pixels. The 1 x 1 filter is 3, and the bias is -2.
  const BufferView image{.buffer = 0, .shape = {1, 1, 2, 2}, .strides = {4, 4, 2, 1}};
  const BufferView filter{.offset = 8, .shape = {1, 1, 1, 1}, .strides = {1, 1, 1, 1}};
  const BufferView bias{.offset = 4, .shape = {1}, .strides = {1}};
  BufferView result = image;
  result.buffer = 1;
  const OperatorArgument ones{.kind = Kind::kIntegers, .integers = {1, 1}};
  const OperatorArgument zeros{.kind = Kind::kIntegers, .integers = {0, 0}};
  OperatorCall call{"convolution.cudnn",
                    {Operand(image), Operand(filter), Operand(bias), ones, zeros, ones, Flag(false),
                     zeros, Whole(1), Operand(result), Real(2), Real(0.5), Flag(true), Flag(false),
                     Flag(false), Whole(-1)},
                    {result}};
  for (const size_t shift : {0, 1}) {
    EXPECT_EQ(Execute(call, shift), "");
    EXPECT_THAT(output_, ElementsAre(8.5, 0, 20.5, 26.5));
  }
  call.arguments[2] = Operand(kRow);
  EXPECT_THAT(Execute(call), HasSubstr("sizes of its tensors"));
  call.arguments[2] = {};
  EXPECT_THAT(Execute(call), HasSubstr("no call with these settings"));
  call.arguments[4] = ones;
  EXPECT_THAT(Execute(call), HasSubstr("sizes of its tensors"));
  call.arguments[10] = Whole(2);
  EXPECT_THAT(Execute(call), HasSubstr("kinds of its operands"));
}

TEST_F(OperatorSteps, InvalidArgumentsAreErrors) {
  const OperatorArgument matrix = Operand(kMatrix);
  const OperatorArgument shape{.kind = Kind::kIntegers, .integers = {2, 2}};
  const std::vector<std::pair<OperatorCall, const char*>> calls = {
      {{"from_file", {}, {kResult}}, "not supported"},
      {{"relu", {matrix}, {kMatrix}}, "writes to an input"},
      {{"relu", {}, {kResult}}, "`self` is missing"},
      {{"relu", {{}}, {kResult}}, "`self` is not a valid"},
      {{"mm", {matrix, Real(1)}, {kResult}}, "`mat2` is not a valid"},
      {{"softmax.int", {matrix, Whole(0), Whole(99)}, {kResult}}, "`dtype` is not a valid"},
      {{"tril", {matrix, Whole(INT64_MIN)}, {kResult}}, "`diagonal` is not a valid"},
      {{"ones", {shape, {}, Whole(1)}, {kResult}}, "`layout` is not a valid"},
      {{"ones", {shape, {}, {}, {}, Flag(true)}, {kResult}}, "pinned memory"},
      {{"scaled_dot_product_attention", {matrix, matrix, matrix, {}, Real(0.5)}, {kResult}},
       "random numbers"},
      {{"relu", {Operand(kRow)}, {kResult}}, "the trace expects"}};
  for (const auto& [call, reason] : calls) EXPECT_THAT(Execute(call), HasSubstr(reason));

  // The dry run reads zeros, because the step that writes these indices has not run yet.
  const BufferView indices{.buffer = 2, .dtype = Dtype::kInt64, .shape = {2}, .strides = {1}};
  EXPECT_THAT(Execute({"index_select", {matrix, Whole(0), Operand(indices)}, {kResult}}),
              HasSubstr("out of range"));
  EXPECT_TRUE(dry_run_passed_);

  for (const AllowedOperator& allowed : AllowedOperators()) {
    const std::string name(allowed.name);
    EXPECT_THAT(Execute({name, {Operand(kResult)}, {kResult}}), Not(HasSubstr("find schema")));
  }
}

}  // namespace
}  // namespace warpsmith
