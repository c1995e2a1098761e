#include "generator/fusion/rewrites.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "common/base/random.h"
#include "generator/fusion/algebra/algebra.h"
#include "generator/fusion/interpreter.h"

namespace warpsmith::fusion {
namespace {

using testing::Contains;
using testing::DoubleNear;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pointwise;

class RewritesTest : public testing::Test {
 protected:
  NodeId In(const std::string& name, const Shape& shape) { return g_.Input(name, dtype_, shape); }
  NodeId With(const std::string& operation, NodeId a, NodeId b) {
    const Shape shape = g_[a].shape;
    return g_.Pointwise(operation, {a, g_.Broadcast(b, shape)});
  }
  NodeId Number(double value) { return g_.Constant(value, dtype_, {}); }
  NodeId Linear() {
    const NodeId x = In("x", {m_, k_});
    const NodeId weight = g_.Permute(In("w", {n_, k_}), {1, 0});
    return g_.Matmul(x, weight, In("bias", {n_}));
  }
  NodeId Mean(NodeId x, const std::vector<size_t>& axes) {
    Index count = 1;
    for (const size_t axis : axes) count = count * g_[x].shape[axis];
    const NodeId sum = g_.Reduce("sum", x, axes);
    return With("div", sum, g_.Cast(g_.IndexValue(count, {}), dtype_));
  }
  // Keeps the elements whose column minus row compares so with `offset`, as torch.triu does.
  NodeId Masked(NodeId x, const std::string& comparison, double offset = 0) {
    const Shape shape = g_[x].shape;
    const NodeId rows = g_.Reshape(g_.IndexValue(Axis({shape[0]}, 0), {shape[0]}), {shape[0], 1});
    const NodeId columns = g_.Broadcast(g_.IndexValue(Axis({shape[1]}, 0), {shape[1]}), shape);
    const NodeId mask =
        With(comparison, With("sub", columns, rows), g_.Constant(offset, Dtype::kInt64, {}));
    return g_.Pointwise("where", {mask, x, g_.Constant(0, dtype_, shape)});
  }

  // The input has two samples, and `n` elements along its first spatial axis.
  NodeId Convolve(bool transposed, const Convolution& by, const std::vector<int64_t>& taps,
                  bool biased = true) {
    Shape input = {2, 2 * by.groups};
    Shape weight = transposed ? Shape{input[1], 2} : Shape{2 * by.groups, 2};
    Node node{.kind = Node::Kind::kConvolution, .dtype = dtype_, .shape = input, .convolution = by};
    for (size_t d = 0; d < taps.size(); ++d) {
      input.push_back(d == 0 ? n_ : Index(5));
      weight.emplace_back(taps[d]);
      const int64_t span = by.dilation[d] * (taps[d] - 1) + 1 - 2 * by.padding[d];
      node.shape.push_back(transposed
                               ? (input.back() - 1) * by.stride[d] + span + by.output_padding[d]
                               : (input.back() - span) / by.stride[d] + 1);
    }
    const LibraryOp first = transposed ? LibraryOp::kConvTranspose1d : LibraryOp::kConv1d;
    node.op = static_cast<LibraryOp>(static_cast<size_t>(first) + taps.size() - 1);
    node.operands = {In("x", input), In("w", weight)};
    if (biased) node.operands.push_back(In("bias", {node.shape[1]}));
    return g_.Add(node);
  }
  // Sums windows along the axes from `first` on, as an average pooling does.
  NodeId Pool(NodeId x, size_t first, int64_t width, int64_t step) {
    Shape shape = g_[x].shape;
    const size_t rank = shape.size();
    std::vector<size_t> windows;
    for (size_t i = first; i < rank; ++i) {
      shape[i] = AsSize((shape[i] - width) / step + 1);
      windows.push_back(shape.size());
      shape.emplace_back(width);
    }
    std::vector<Index> indices = Axes(shape);
    for (size_t i = first; i < rank; ++i)
      indices[i] = indices[i] * step + indices[windows[i - first]];
    indices.resize(rank);
    return g_.Reduce("sum", g_.View(x, shape, indices), windows);
  }

  // Rewrites the graph with these outputs, and expects equal shapes, dtypes and values.
  void Rewrite(const std::vector<NodeId>& outputs, std::map<std::string, std::string> values = {}) {
    Graph graph = g_;
    for (const NodeId output : outputs) graph.AddOutput("y" + std::to_string(output), output);
    graph = Transform(graph, nullptr);
    Choices choices(std::move(values));
    rewritten_ = ApplyRewrites(graph, choices);
    decisions_.clear();
    for (const Decision& decision : choices.decisions()) decisions_.push_back(decision.name);
    SCOPED_TRACE(ToString(graph) + "\nbecame\n" + ToString(rewritten_));
    for (size_t i = 0; i < outputs.size(); ++i) {
      EXPECT_TRUE(rewritten_[rewritten_.outputs().at(i).node].shape == g_[outputs[i]].shape);
      EXPECT_EQ(rewritten_[rewritten_.outputs().at(i).node].dtype, g_[outputs[i]].dtype);
    }
    for (const Dims& dims : cases_) {
      const Tensors inputs = RandomInputs(graph, dims, 1);
      const Result<Tensors> expected = Interpret(graph, dims, inputs);
      const Result<Tensors> got = Interpret(rewritten_, dims, inputs);
      ASSERT_TRUE(expected) << expected.error().message;
      ASSERT_TRUE(got) << got.error().message;
      for (const auto& [name, elements] : *expected)
        EXPECT_THAT(got->at(name), Pointwise(DoubleNear(1e-9), elements));
    }
  }

  [[nodiscard]] int CountOf(Node::Kind kind) const {
    int count = 0;
    for (NodeId id = 0; id < rewritten_.size(); ++id) count += rewritten_[id].kind == kind ? 1 : 0;
    return count;
  }
  // Returns the multiplications of the rewritten graph's matrix products in the first case.
  [[nodiscard]] int64_t MatmulWork() const {
    int64_t work = 0;
    for (NodeId id = 0; id < rewritten_.size(); ++id)
      if (const Node& node = rewritten_[id]; node.kind == Node::Kind::kMatmul)
        work +=
            (Product(node.shape) * rewritten_[node.operands[0]].shape.back()).Evaluate(cases_[0]);
    return work;
  }

  Graph g_;
  Dtype dtype_ = Dtype::kFloat32;
  const Index m_ = Index::Dimension("m"), n_ = Index::Dimension("n"), k_ = Index::Dimension("k");
  std::vector<Dims> cases_ = {{{"m", 3}, {"n", 8}, {"k", 5}}, {{"m", 1}, {"n", 7}, {"k", 2}}};
  Graph rewritten_;
  std::vector<std::string> decisions_;
};

TEST_F(RewritesTest, ASumOfAScaledProductNeedsNoProduct) {
  cases_.push_back({{"m", 2}, {"n", 0}, {"k", 3}});
  for (const std::vector<size_t>& axes : {std::vector<size_t>{1}, {0}, {0, 1}}) {
    Rewrite({g_.Reduce("sum", With("div", Linear(), Number(2)), axes)});
    EXPECT_EQ(CountOf(Node::Kind::kMatmul), 0);
    EXPECT_THAT(decisions_, Contains("sum_through_matmul0.apply"));
  }
}

TEST_F(RewritesTest, ADeclinedRewriteKeepsTheProduct) {
  Rewrite({Mean(Linear(), {1})}, {{"sum_through_matmul0.apply", "no"}});
  EXPECT_EQ(CountOf(Node::Kind::kMatmul), 1);
}

TEST_F(RewritesTest, AMeanMovesThroughBiasesRowScalesAndResiduals) {
  dtype_ = Dtype::kFloat16;
  NodeId y = With("sub", Linear(), In("subtracted", {n_}));
  y = With("mul", g_.Pointwise("neg", {y}), In("row_scale", {m_, 1}));
  y = With("sub", In("residual", {m_, n_}), g_.Cast(g_.Cast(y, Dtype::kFloat32), dtype_));
  Rewrite({Mean(y, {1})});
  EXPECT_EQ(CountOf(Node::Kind::kMatmul), 0);
  for (NodeId id = 0; id < rewritten_.size(); ++id)
    EXPECT_TRUE(rewritten_[id].kind != Node::Kind::kReduce ||
                rewritten_[id].dtype == Dtype::kFloat32);
}

TEST_F(RewritesTest, ASumStaysWhereTheProductIsStillNeeded) {
  const NodeId y = Linear();
  const NodeId squashed = g_.Pointwise("tanh", {y});
  Rewrite({g_.Reduce("sum", y, {1}), y});
  EXPECT_THAT(decisions_, IsEmpty());
  for (const NodeId summed : {squashed, With("add", y, squashed), With("mul", y, y),
                              With("mul", y, In("column_scale", {n_})),
                              With("div", g_.Constant(1, dtype_, {m_, n_}), y)}) {
    Rewrite({g_.Reduce("sum", summed, {1})});
    EXPECT_THAT(decisions_, IsEmpty());
  }
}

TEST_F(RewritesTest, APartialSumShrinksTheProduct) {
  Rewrite({Pool(Linear(), 1, 4, 4)});
  EXPECT_EQ(MatmulWork(), 3 * 2 * 5);
  const NodeId tokens = g_.Reshape(In("tokens", {m_, 4, k_}), {m_ * 4, k_});
  Rewrite({Mean(g_.Reshape(g_.Matmul(tokens, In("v", {k_, n_})), {m_, 4, n_}), {1})});
  EXPECT_EQ(MatmulWork(), 3 * 8 * 5);
  const NodeId batched = g_.Matmul(In("a", {2, m_, k_}), In("b", {2, k_, n_}));
  Rewrite({Pool(batched, 2, 2, 2)});
  EXPECT_EQ(MatmulWork(), 2 * 3 * 4 * 5);
  Rewrite({g_.Reduce("sum", batched, {0, 2})});
  EXPECT_EQ(MatmulWork(), 0);
}

TEST_F(RewritesTest, AGlobalMeanOfAConvolutionBecomesASmallMatrixProduct) {
  for (const bool transposed : {false, true}) {
    g_ = {};
    const NodeId y = Convolve(transposed, {{2, 1}, {1, 0}, {1, 1}, {1, 0}}, {3, 2});
    Rewrite({Mean(With("mul", y, In("scale", {2, 1, 1})), {1, 2, 3})});
    EXPECT_EQ(CountOf(Node::Kind::kConvolution), 0);
  }
}

TEST_F(RewritesTest, AveragePoolingsFoldIntoATransposedConvolution) {
  const NodeId y = Convolve(true, {{2}, {1}, {1}, {0}}, {3});
  Rewrite({Pool(With("mul", Pool(y, 2, 2, 2), Number(0.5)), 2, 2, 2)});
  EXPECT_THAT(decisions_, Contains("sum_through_convolution1.apply"));
  for (NodeId id = 0; id < rewritten_.size(); ++id)
    EXPECT_NE(rewritten_[id].op, LibraryOp::kConvTranspose1d);
}

TEST_F(RewritesTest, SumsOfRandomConvolutionsKeepTheirValues) {
  cases_ = {{{"n", 7}}, {{"n", 8}}};
  int rewrites = 0;
  constexpr int kTrials = 80;
  for (int seed = 0; seed < kTrials; ++seed) {
    g_ = {};
    Random random(static_cast<uint64_t>(seed));
    const auto from = [&](int64_t low, int64_t high) {
      return low + static_cast<int64_t>(random.Below(static_cast<uint64_t>(high - low + 1)));
    };
    const bool transposed = seed % 2 == 0;
    const bool pooled = seed % 4 < 2;
    const int64_t rank = seed % 5 == 0 ? 2 : 1;
    Convolution by{.groups = random.Chance(0.2) ? 2 : 1};
    std::vector<int64_t> taps;
    for (int64_t d = 0; d < rank; ++d) {
      taps.push_back(from(1, 3));
      by.stride.push_back(pooled && !transposed && rank == 2 ? 1 : from(1, 2));
      by.padding.push_back(from(0, taps.back() - 1));
      by.dilation.push_back(pooled ? 1 : from(1, 2));
      by.output_padding.push_back(transposed ? from(0, by.stride.back() - 1) : 0);
    }
    const NodeId y = Convolve(transposed, by, taps, random.Chance(0.5));
    std::vector<size_t> axes = {static_cast<size_t>(from(1, rank + 1))};
    if (axes[0] == 1 && random.Chance(0.5)) axes.push_back(2);
    Rewrite({pooled ? Pool(y, 2, from(2, 3), 2 * from(1, 2)) : g_.Reduce("sum", y, axes)});
    rewrites += static_cast<int>(std::ranges::count(decisions_, "sum_through_convolution0.apply"));
  }
  EXPECT_GT(rewrites, kTrials / 2);
}

TEST_F(RewritesTest, ADiagonalMatrixScalesRowsOrColumns) {
  const NodeId diagonal = Masked(g_.Broadcast(In("d", {n_}), {n_, n_}), "eq");
  Rewrite({g_.Matmul(diagonal, In("b", {n_, m_}), In("bias", {m_})),
           g_.Matmul(In("a", {m_, n_}), diagonal)});
  EXPECT_EQ(CountOf(Node::Kind::kMatmul), 0);
  Rewrite({g_.Matmul(Masked(In("c", {n_, n_}), "eq", 1), In("b", {n_, m_}))});
  EXPECT_EQ(CountOf(Node::Kind::kMatmul), 1);
}

TEST_F(RewritesTest, ADiagonalProductStaysIfNanMustPropagate) {
  const NodeId diagonal = Masked(g_.Broadcast(In("d", {n_}), {n_, n_}), "eq");
  g_.AddOutput("y", g_.Matmul(diagonal, In("b", {n_, m_})));
  Choices choices;
  rewritten_ = ApplyRewrites(g_, choices, /*propagates_nan=*/true);
  EXPECT_EQ(CountOf(Node::Kind::kMatmul), 1);
}

TEST_F(RewritesTest, PanelsSkipTheZeroTriangle) {
  cases_.push_back({{"m", 2}, {"n", 3}, {"k", 2}});
  const NodeId a = In("a", {n_, n_});
  const NodeId b = In("b", {n_, n_});
  const std::map<std::string, std::string> four = {{"triangular_product0.panels", "4"}};
  for (const std::string comparison : {"ge", "lt"}) {
    for (const NodeId y : {Masked(g_.Matmul(a, b), comparison), g_.Matmul(Masked(a, comparison), b),
                           g_.Matmul(a, Masked(b, comparison), In("bias", {n_}))}) {
      Rewrite({y}, four);
      EXPECT_EQ(MatmulWork(), 8 * 8 * 8 * 10 / 16);
    }
    Rewrite({Masked(g_.Matmul(a, Masked(b, comparison)), "ge")}, four);
    EXPECT_LT(MatmulWork(), 8 * 8 * 8 / 2);
  }
  Rewrite({Masked(g_.Matmul(a, b), "ge", -1)}, four);
  EXPECT_THAT(decisions_, IsEmpty());
  Rewrite({Masked(g_.Matmul(a, b), "ge"), g_.Matmul(a, b)}, four);
  EXPECT_THAT(decisions_, IsEmpty());
}

TEST_F(RewritesTest, ChannelScalesAndBiasesFoldIntoWeights) {
  const std::map<std::string, std::string> fold = {{"fold_into_weights0.apply", "yes"}};
  const auto output = [&] { return rewritten_[rewritten_.outputs()[0].node].kind; };
  const NodeId linear = Linear();
  Rewrite({With("add", linear, In("shift", {n_}))});
  EXPECT_EQ(output(), Node::Kind::kMatmul);
  Rewrite({With("add", With("mul", linear, g_.Scalar("s", dtype_, {})), linear)}, fold);
  EXPECT_EQ(output(), Node::Kind::kMatmul);
  Rewrite({With("mul", linear, In("row_scale", {m_, 1}))}, fold);
  EXPECT_THAT(decisions_, IsEmpty());
  Rewrite({With("sub", linear, Mean(linear, {0}))}, fold);
  EXPECT_THAT(decisions_, IsEmpty());
  for (const bool transposed : {false, true}) {
    g_ = {};
    NodeId y = Convolve(transposed, {{1}, {1}, {1}, {0}, 2}, {3}, transposed);
    y = With("div", With("sub", y, In("mean", {4, 1})), g_.Pointwise("exp", {In("v", {4, 1})}));
    Rewrite({With("add", y, In("shift", {4, 1}))}, fold);
    EXPECT_EQ(output(), Node::Kind::kConvolution);
  }
}

TEST_F(RewritesTest, ConstantChainsShrink) {
  const NodeId x = In("x", {m_, n_});
  const NodeId scaled = With("mul", x, Number(3));
  Rewrite({With("div", With("add", With("add", scaled, scaled), x), Number(4))});
  EXPECT_EQ(CountOf(Node::Kind::kPointwise), 1);
  Rewrite({With("sub", With("sub", g_.Pointwise("neg", {x}), Number(1)), Number(2))});
  EXPECT_EQ(CountOf(Node::Kind::kPointwise), 2);
  EXPECT_THAT(decisions_, ElementsAre("fold_constants0.apply"));
  Rewrite({With("div", With("add", x, Number(1)), Number(3)), With("mul", x, Number(0))});
  EXPECT_THAT(decisions_, IsEmpty());
}

TEST_F(RewritesTest, IntegerArithmeticIsNotFolded) {
  dtype_ = Dtype::kInt32;
  Rewrite({With("mul", With("div", In("x", {n_}), Number(2)), Number(2))});
  EXPECT_THAT(decisions_, IsEmpty());
}

TEST_F(RewritesTest, ReductionsOfOneElementDisappear) {
  const NodeId x = In("x", {m_, 1});
  Rewrite({g_.Reduce("argmax", x, {1}), With("sub", x, g_.Reshape(Mean(x, {1}), {m_, 1}))});
  EXPECT_EQ(CountOf(Node::Kind::kReduce), 0);
}

}  // namespace
}  // namespace warpsmith::fusion
