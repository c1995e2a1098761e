#include "generator/fusion/interpreter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith::fusion {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class InterpreterTest : public testing::Test {
 protected:
  NodeId Given(const std::string& name, const Shape& shape, std::vector<double> values,
               Dtype dtype = Dtype::kFloat32) {
    inputs_[name] = std::move(values);
    return graph_.Input(name, dtype, shape);
  }

  Result<Tensors> Run(NodeId node) {
    Graph graph = graph_;
    graph.AddOutput("y", node);
    return Interpret(graph, {{"rows", 2}}, inputs_);
  }

  std::vector<double> ValuesOf(NodeId node) {
    const Result<Tensors> outputs = Run(node);
    EXPECT_TRUE(outputs) << outputs.error().message;
    return outputs ? outputs->at("y") : std::vector<double>();
  }

  Graph graph_;
  Tensors inputs_;
  const Shape shape_ = {Index::Dimension("rows"), 3};
  const NodeId x_ = Given("x", shape_, {1, 5, 5, -4, 2, 0});
};

TEST_F(InterpreterTest, ComputesPointwiseOperationsAndCasts) {
  inputs_["s"] = {0.5};
  const NodeId half = graph_.Pointwise("mul", {x_, graph_.Scalar("s", Dtype::kFloat32, shape_)});
  EXPECT_THAT(ValuesOf(half), ElementsAre(0.5, 2.5, 2.5, -2, 1, 0));
  EXPECT_THAT(ValuesOf(graph_.Cast(half, Dtype::kUint8)), ElementsAre(0, 2, 2, 254, 1, 0));
  EXPECT_THAT(ValuesOf(graph_.IndexValue(Axis(shape_, 1) - Axis(shape_, 0), shape_)),
              ElementsAre(0, 1, 2, -1, 0, 1));
}

TEST_F(InterpreterTest, ReducesScansAndSorts) {
  EXPECT_THAT(ValuesOf(graph_.Reduce("sum", x_, {0})), ElementsAre(-3, 7, 5));
  EXPECT_THAT(ValuesOf(graph_.Reduce("argmax", x_, {1})), ElementsAre(1, 1));
  EXPECT_THAT(ValuesOf(graph_.Reduce("argmin", x_, {0, 1})), ElementsAre(3));
  EXPECT_THAT(ValuesOf(graph_.Scan("prod", x_, 1)), ElementsAre(1, 5, 25, -4, -8, 0));
  const NodeId positions = graph_.TopK(x_, 1, 2, false);
  EXPECT_THAT(ValuesOf(positions), ElementsAre(0, 1, 0, 2));
  const Shape shape = graph_[positions].shape;
  EXPECT_THAT(ValuesOf(graph_.View(x_, shape, {Axis(shape, 0), Gathered(0, 3)}, {positions})),
              ElementsAre(1, 5, -4, 0));
}

TEST_F(InterpreterTest, OnlyABranchMayDiscardAnOutOfBoundsElement) {
  const Index column = Axis(shape_, 1) - 1;
  const NodeId shifted = graph_.View(x_, shape_, {Axis(shape_, 0), column});
  const NodeId padding = graph_.Constant(9, Dtype::kFloat32, shape_);
  EXPECT_THAT(ValuesOf(graph_.Branch({column}, shifted, padding)), ElementsAre(9, 1, 5, 9, -4, 2));
  EXPECT_THAT(Run(shifted).error().message, HasSubstr("out-of-bounds"));
}

TEST_F(InterpreterTest, MultipliesMatrices) {
  const NodeId bias = Given("bias", {2}, {10, 20});
  EXPECT_THAT(ValuesOf(graph_.Matmul(x_, graph_.Permute(x_, {1, 0}), bias)),
              ElementsAre(61, 26, 16, 40));
  EXPECT_THAT(Run(graph_.Matmul(x_, x_)).error().message, HasSubstr("do not fit"));
}

TEST_F(InterpreterTest, ConvolvesWithGroupsStridesAndPadding) {
  Node node{.kind = Node::Kind::kConvolution,
            .shape = {1, 2, 2},
            .operands = {graph_.Reshape(x_, {1, 2, 3}), Given("w", {2, 1, 2}, {1, 2, 3, 4})},
            .op = LibraryOp::kConv1d,
            .convolution = {.stride = {2}, .padding = {1}, .dilation = {1}, .groups = 2}};
  EXPECT_THAT(ValuesOf(graph_.Add(node)), ElementsAre(2, 15, -16, 6));
  node.op = LibraryOp::kConvTranspose1d;
  node.convolution.output_padding = {1};
  node.shape.back() = 5;
  EXPECT_THAT(ValuesOf(graph_.Add(node)), ElementsAre(2, 5, 10, 5, 10, -16, 6, 8, 0, 0));
}

}  // namespace
}  // namespace warpsmith::fusion
