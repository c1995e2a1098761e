#include "generator/fusion/generator.h"

#include <gmock/gmock.h>

#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/suite/plan_file.h"
#include "generator/fusion/random_graphs.h"

namespace warpsmith::fusion {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

class GeneratorTest : public ::testing::Test {
 protected:
  NodeId Input(const std::string& name, const Shape& shape) {
    return graph_.Input(name, Dtype::kFloat32, shape);
  }

  // Reduces the last axis, and expands the result along it again.
  NodeId OfRow(const std::string& operation, NodeId x) {
    const Shape shape = graph_[x].shape;
    std::vector<Index> kept = Axes(shape);
    kept.pop_back();
    return graph_.View(graph_.Reduce(operation, x, {kept.size()}), shape, kept);
  }

  NodeId Softmax(NodeId x) {
    const NodeId power = graph_.Pointwise("exp", {graph_.Pointwise("sub", {x, OfRow("max", x)})});
    return graph_.Pointwise("div", {power, OfRow("sum", power)});
  }

  Result<Generated> Write(const std::map<std::string, std::string>& preferred = {}) {
    TestProblem problem = ProblemOf(graph_, train_);
    problem.task.ops = ops_;
    Choices choices(preferred);
    return Generate(problem.graph, problem.task, gpu_, choices);
  }

  Index a_ = Index::Dimension("a"), b_ = Index::Dimension("b"), c_ = Index::Dimension("c");
  Dims train_ = {{"a", 256}, {"b", 64}, {"c", 1024}};
  LibraryUse ops_ = LibraryUse::kAllowed;
  DeviceFacts gpu_{.kind = DeviceKind::kCuda, .architecture = "sm_90a", .sm_count = 132};
  Graph graph_;
};

TEST_F(GeneratorTest, SoftmaxAndItsInputAreOneKernelThatLoadsOnce) {
  const NodeId sum = graph_.Pointwise("add", {Input("x", {a_, c_}), Input("r", {a_, c_})});
  graph_.AddOutput("y", Softmax(sum));
  graph_.AddOutput("hidden", sum);
  const Generated generated = Write().value();
  EXPECT_EQ(generated.kernels, 1U);
  EXPECT_THAT(generated.source, HasSubstr("x_cache[item] = load_vec<kVec>"));
  EXPECT_THAT(Write({{"rows0.cache", "none"}}).value().source, HasSubstr("row_sum *= expf("));
}

TEST_F(GeneratorTest, AReductionsMethodDoesNotRenameLaterKernels) {
  graph_.AddOutput("y", graph_.Reduce("sum", Input("x", {a_, c_}), {1}));
  graph_.AddOutput("z", graph_.Reduce("sum", Input("w", {b_, c_}), {1}));
  const TestProblem problem = ProblemOf(graph_, train_);
  const auto later_names = [&](const std::string& method) {
    Choices choices(std::map<std::string, std::string>{{"reduction0.threads", method}});
    EXPECT_TRUE(Generate(problem.graph, problem.task, gpu_, choices));
    std::vector<std::string> names;
    for (const Decision& decision : choices.decisions())
      if (!names.empty() || decision.name == "reduction1.threads") names.push_back(decision.name);
    return names;
  };
  EXPECT_THAT(later_names("per_column"), ::testing::Contains("rows1.vector"));
  EXPECT_EQ(later_names("per_column"), later_names("per_row"));
}

TEST_F(GeneratorTest, GroupNormalizationFusesThroughItsReshapes) {
  const Shape image = {a_, b_ * 8, c_};
  const NodeId x = Input("x", image);
  const NodeId sums = OfRow("sum", graph_.Reshape(x, {a_, 8, b_ * c_}));
  graph_.AddOutput("y", graph_.Pointwise("sub", {x, graph_.Reshape(sums, image)}));
  EXPECT_EQ(Write().value().kernels, 1U);
}

TEST_F(GeneratorTest, ReversedScanIsOneKernel) {
  const Shape shape = {a_, c_};
  const std::vector<Index> reversed = {Axis(shape, 0), c_ - 1 - Axis(shape, 1)};
  const NodeId scan = graph_.Scan("sum", graph_.View(Input("x", shape), shape, reversed), 1);
  graph_.AddOutput("y", graph_.View(scan, shape, reversed));
  EXPECT_EQ(Write().value().kernels, 1U);
}

TEST_F(GeneratorTest, ReductionWithFewResultsIsSplit) {
  graph_.AddOutput("y", graph_.Reduce("sum", Input("x", {a_, b_, c_}), {0, 1, 2}));
  const Plan plan = ParsePlan(Write().value().source).value();
  ASSERT_EQ(plan.launches.size(), 2U);
  EXPECT_THAT(plan.launches[0].grid, ElementsAre("1", "256"));
}

TEST_F(GeneratorTest, LongChainOfAdditionsUsesFloat64) {
  graph_.AddOutput("y", graph_.Reduce("sum", Input("x", {a_, b_, c_}), {1, 2}));
  EXPECT_THAT(Write().value().source, HasSubstr("float row_sum"));
  EXPECT_THAT(Write({{"rows0.threads_per_row", "1"}}).value().source, HasSubstr("double row_sum"));
}

TEST_F(GeneratorTest, LinearLayerIsALibraryStepWithoutCopies) {
  const NodeId rows = graph_.Reshape(Input("x", {a_, b_, c_}), {a_ * b_, c_});
  const NodeId product =
      graph_.Matmul(rows, graph_.Permute(Input("w", {b_, c_}), {1, 0}), Input("bias", {b_}));
  graph_.AddOutput("y", graph_.Reshape(product, {a_, b_, b_}));
  const Plan plan = ParsePlan(Write().value().source).value();
  ASSERT_EQ(plan.launches.size(), 1U);
  EXPECT_EQ(plan.launches[0].op, LibraryOp::kLinear);
  EXPECT_THAT(plan.launches[0].args, ElementsAre("x", "w", "bias"));
  ops_ = LibraryUse::kNone;
  EXPECT_EQ(Write().value().library_steps, 0U);
}

TEST_F(GeneratorTest, DeepNetworkReusesItsTempsUntilItExceedsTheLaunches) {
  const NodeId weight = Input("w", {c_, c_});
  NodeId x = Input("x", {a_, c_});
  const auto with_more_layers = [&](int layers) {
    for (int i = 0; i < layers; ++i) x = graph_.Pointwise("tanh", {graph_.Matmul(x, weight)});
    Graph network = graph_;
    network.AddOutput("y", x);
    std::swap(graph_, network);
    auto generated = Write();
    std::swap(graph_, network);
    return generated;
  };
  const Plan plan = ParsePlan(with_more_layers(40).value().source).value();
  EXPECT_EQ(plan.launches.size(), 80U);
  EXPECT_EQ(plan.temps.size(), 2U);
  EXPECT_EQ(with_more_layers(30).error().message,
            "the candidate needs 140 launches; the limit is 128");
}

TEST_F(GeneratorTest, InPlaceOutputIsCopiedOnlyIfOtherThreadsReadIt) {
  const NodeId x = Input("x", {c_, c_});
  Graph transposing = graph_;
  graph_.AddOutput("x", graph_.Pointwise("tanh", {x}));
  EXPECT_EQ(Write().value().kernels, 1U);
  transposing.AddOutput("x", transposing.Permute(x, {1, 0}));
  graph_ = transposing;
  const Plan plan = ParsePlan(Write().value().source).value();
  ASSERT_EQ(plan.launches.size(), 2U);
  EXPECT_THAT(plan.launches[1].args, ElementsAre("temp0", "x", "c"));
}

TEST_F(GeneratorTest, RowCacheRespectsTheSharedMemoryLimit) {
  train_["c"] = 32768;
  graph_.AddOutput("y", Softmax(Input("x", {a_, c_})));
  EXPECT_THAT(Write({{"rows0.cache", "shared"}}).value().source, Not(HasSubstr("row_cache")));
  gpu_.max_shared_bytes = 227 << 10;
  EXPECT_THAT(Write({{"rows0.cache", "shared"}}).value().source, HasSubstr("row_cache"));
}

TEST_F(GeneratorTest, LargeTensorsGetWideIndices) {
  graph_.AddOutput("y", graph_.Pointwise("tanh", {Input("x", {a_, c_})}));
  EXPECT_THAT(Write().value().source, HasSubstr("int a"));
  train_["a"] = 1 << 22;
  EXPECT_THAT(Write().value().source, HasSubstr("int64_t a"));
}

TEST_F(GeneratorTest, EachDeviceGetsOnlyTheFastFormsThatHelpIt) {
  const NodeId x = Input("x", {a_, c_});
  const NodeId quotient = graph_.Pointwise("div", {graph_.Pointwise("log", {x}), x});
  graph_.AddOutput("y", graph_.Cast(quotient, Dtype::kBFloat16));
  EXPECT_THAT(Write().value().source, HasSubstr("__fdividef(logf("));
  gpu_.kind = DeviceKind::kHost;
  EXPECT_THAT(Write().value().source, HasSubstr("__logf(x_value) / x_value"));
}

TEST_F(GeneratorTest, RefusesALargeTopK) {
  graph_.AddOutput("y", graph_.TopK(Input("x", {a_, c_}), 1, 100, true));
  EXPECT_THAT(Write().error().message, HasSubstr("topk"));
}

TEST_F(GeneratorTest, RecordedDecisionsReproduceTheSource) {
  for (uint64_t seed = 0; seed < 60; ++seed) {
    const TestProblem problem = ProblemOf(RandomProblem(seed).graph, train_);
    Random random(seed);
    Choices drawn([&](const Decision& decision) { return random.Below(decision.values.size()); });
    const auto first = Generate(problem.graph, problem.task, gpu_, drawn);
    ASSERT_TRUE(first) << "seed " << seed << ": " << first.error().message;
    ASSERT_TRUE(ParsePlan(first->source)) << first->source;
    std::map<std::string, std::string> taken;
    for (const Decision& decision : drawn.decisions())
      ASSERT_TRUE(taken.emplace(decision.name, decision.values[decision.taken]).second)
          << decision.name;
    Choices repeated(taken);
    EXPECT_EQ(Generate(problem.graph, problem.task, gpu_, repeated).value().source, first->source);
  }
}

}  // namespace
}  // namespace warpsmith::fusion
