#include "generator/fusion/generator.h"

#include <gmock/gmock.h>

#include <cmath>
#include <map>
#include <regex>
#include <set>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/suite/plan_file.h"
#include "generator/fusion/groups.h"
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
    if (!edge_.empty()) problem.task.cuda_cases.push_back({CaseRole::kEdge, edge_});
    Choices choices(preferred);
    return Generate(problem.graph, problem.task, gpu_, choices);
  }

  Index a_ = Index::Dimension("a"), b_ = Index::Dimension("b"), c_ = Index::Dimension("c");
  Dims train_ = {{"a", 256}, {"b", 64}, {"c", 1024}};
  Dims edge_;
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
  EXPECT_THAT(Write({{"rows0.cache", "none"}}).value().source,
              HasSubstr("row_sum *= fast_exp<true>("));
  EXPECT_THAT(Write({{"rows0.cache", "none"}, {"rows0.fast_exp", "no"}}).value().source,
              Not(HasSubstr("fast_exp")));
}

TEST_F(GeneratorTest, AShort16BitSoftmaxComputesEachPowerOnce) {
  const NodeId x = graph_.Cast(graph_.Input("x", Dtype::kBFloat16, {a_, c_}), Dtype::kFloat32);
  graph_.AddOutput("y", graph_.Cast(Softmax(x), Dtype::kBFloat16));
  const auto flops = [&](const std::map<std::string, std::string>& preferred) {
    return Write(preferred).value().traffic.at(0).flops;
  };
  // The other schedule repeats a subtraction and an `exp`.
  EXPECT_EQ(flops({{"rows0.keep_powers", "no"}, {"rows0.online_softmax", "no"}}) - flops({}),
            2 * 256 * 1024);
}

TEST_F(GeneratorTest, OnlyAPowerThatIsStoredWith16BitsUsesTheFastExp) {
  const NodeId x = Input("x", {a_, c_});
  const NodeId shifted = graph_.Pointwise("sub", {x, OfRow("max", x)});
  const NodeId sum = OfRow("sum", graph_.Pointwise("exp", {shifted}));
  const NodeId power =
      graph_.Pointwise("exp", {graph_.Pointwise("sub", {shifted, graph_.Pointwise("log", {sum})})});
  // This float32 output rules out `math.fast`.
  graph_.AddOutput("z", graph_.Reduce("max", x, {1}));
  const Graph start = graph_;
  const auto is_exact = [&](Dtype dtype, const char* operation) {
    graph_ = start;
    graph_.AddOutput("y", graph_.Cast(graph_.Pointwise(operation, {power, x}), dtype));
    return Write({{"rows0.cache", "none"}}).value().source.find("expf(") != std::string::npos;
  };
  EXPECT_FALSE(is_exact(Dtype::kBFloat16, "mul"));
  EXPECT_TRUE(is_exact(Dtype::kBFloat16, "sub"));
  EXPECT_TRUE(is_exact(Dtype::kFloat32, "mul"));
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

TEST_F(GeneratorTest, AGpusProductIsALibraryStepUnlessOursSavesALaunch) {
  const NodeId x = Input("x", {a_, c_});
  const NodeId vector = Input("v", {c_, 1});
  const NodeId matrix = Input("w", {c_, b_});
  const NodeId plain = graph_.Matmul(x, vector);
  const NodeId with_epilogue = graph_.Pointwise("tanh", {plain});
  const NodeId with_prologue = graph_.Matmul(graph_.Pointwise("neg", {x}), vector);
  const NodeId large = graph_.Pointwise("tanh", {graph_.Matmul(x, matrix)});
  const Graph nodes = graph_;
  const auto library_steps = [&](NodeId result,
                                 const std::map<std::string, std::string>& preferred = {}) {
    graph_ = nodes;
    graph_.AddOutput("y", result);
    return Write(preferred).value().library_steps;
  };
  EXPECT_EQ(library_steps(plain), 1U);
  EXPECT_EQ(library_steps(large), 1U);
  EXPECT_EQ(library_steps(with_epilogue), 0U);
  EXPECT_EQ(library_steps(with_prologue), 0U);
  EXPECT_EQ(library_steps(plain, {{"matmul0.method", "reduction"}}), 0U);
  EXPECT_EQ(library_steps(large, {{"matmul0.method", "tiles"}}), 0U);
  gpu_.kind = DeviceKind::kHost;
  EXPECT_EQ(library_steps(plain), 0U);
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
  EXPECT_THAT(Write({{"rows0.cache", "shared"}, {"rows0.blocks_per_row", "1"}}).value().source,
              Not(HasSubstr("row_cache")));
  gpu_.max_shared_bytes = 227 << 10;
  EXPECT_THAT(Write({{"rows0.cache", "shared"}}).value().source, HasSubstr("row_cache"));
}

TEST_F(GeneratorTest, LargeTensorsGetWideIndices) {
  graph_.AddOutput("y", graph_.Pointwise("tanh", {Input("x", {a_, c_})}));
  EXPECT_THAT(Write().value().source, HasSubstr("int a"));
  train_["a"] = 1 << 22;
  EXPECT_THAT(Write().value().source, HasSubstr("int64_t a"));
}

TEST_F(GeneratorTest, AGridsLastIncrementDecidesTheIndexType) {
  graph_.AddOutput("y", graph_.Pointwise("tanh", {Input("x", {a_, c_})}));
  const auto is_wide = [&](int64_t rows, const std::map<std::string, std::string>& preferred) {
    train_["a"] = rows;
    return Write(preferred).value().source.find("int64_t first") != std::string::npos;
  };
  EXPECT_FALSE(is_wide((1 << 20) - 1, {}));
  for (const int64_t rows : {(1 << 20) + 1, 5 << 18, 3 << 19}) {
    EXPECT_TRUE(is_wide(rows, {})) << rows;
    EXPECT_FALSE(is_wide(rows, {{"elements0.iterations", "8"}})) << rows;
    EXPECT_FALSE(is_wide(rows, {{"elements0.grid", "persistent"}})) << rows;
  }
  EXPECT_TRUE(is_wide((1 << 21) - 1, {{"elements0.grid", "persistent"}}));
}

TEST_F(GeneratorTest, IndicesHoldForEverySizeBetweenTheListedOnes) {
  graph_.AddOutput("y", Softmax(Input("x", {a_, c_})));
  edge_ = {{"a", 1 << 20}, {"b", 1}, {"c", 1}};
  EXPECT_THAT(Write().value().source, Not(HasSubstr("int64_t")));
  edge_["a"] = 1 << 22;
  EXPECT_THAT(Write().value().source, HasSubstr("int64_t row"));
}

TEST_F(GeneratorTest, EveryKindOfKernelCoversItsPaddedLoops) {
  const NodeId line = Input("x", {a_});
  const NodeId column = graph_.Reshape(line, {a_, 1});
  const NodeId few = Input("w", {1, 1});
  const std::map<std::string, NodeId> results = {
      {"int64_t col", graph_.Reduce("argmax", line, {0})},
      {"int64_t first", graph_.Scan("sum", line, 0)},
      {"int64_t where", graph_.TopK(line, 0, 2, true)},
      {"int64_t first_m", graph_.Matmul(column, few)},
      {"int64_t first_k", graph_.Matmul(graph_.Reshape(line, {1, a_}), column)}};
  const Graph nodes = graph_;
  for (const auto& [declaration, result] : results) {
    graph_ = nodes;
    graph_.AddOutput("y", result);
    // Every offset fits an int, but the position after the last step does not.
    train_["a"] = INT32_MAX - 1;
    EXPECT_THAT(Write({{"matmul0.method", "tiles"}}).value().source, HasSubstr(declaration));
    train_["a"] = 3 << 29;
    EXPECT_THAT(Write({{"matmul0.method", "tiles"}}).value().source, Not(HasSubstr(declaration)));
  }
}

TEST_F(GeneratorTest, IndexArithmeticWithoutALargeBufferCanNeedWideIndices) {
  const Shape square = {a_, a_};
  const NodeId x = Input("x", {a_});
  const NodeId outer = graph_.Pointwise("max", {graph_.View(x, square, {Axis(square, 0)}),
                                                graph_.View(x, square, {Axis(square, 1)})});
  Graph scaled = graph_;
  graph_.AddOutput("y", graph_.Reduce("sum", outer, {0, 1}));
  train_["a"] = 50000;
  EXPECT_THAT(Write().value().source, HasSubstr("int64_t col"));
  scaled.AddOutput("y", scaled.IndexValue(Axis(square, 0) * 50000, {a_}));
  graph_ = scaled;
  EXPECT_THAT(Write().value().source, HasSubstr("int64_t row"));
}

TEST_F(GeneratorTest, AnExpensiveValueIsComputedInOnePassOverARow) {
  const NodeId value = graph_.Pointwise("erf", {Input("x", {a_, c_})});
  const NodeId centered = graph_.Pointwise("sub", {value, OfRow("sum", value)});
  graph_.AddOutput("y", graph_.Pointwise("mul", {centered, OfRow("max", centered)}));
  // The function for aligned rows comes first in a kernel.
  const auto evaluations = [&](const std::map<std::string, std::string>& preferred) {
    const std::string source = Write(preferred).value().source;
    const std::regex call("erff?\\(");
    const auto end = source.begin() + static_cast<ptrdiff_t>(source.find("\n}\n"));
    return std::distance(std::sregex_iterator(source.begin(), end, call), std::sregex_iterator());
  };
  EXPECT_EQ(evaluations({{"rows0.cache", "none"}}), 3);
  EXPECT_EQ(evaluations({}), 1);
  EXPECT_EQ(evaluations({{"rows0.cache", "shared"}}), 1);
  gpu_.kind = DeviceKind::kHost;
  EXPECT_EQ(evaluations({}), 1);
  EXPECT_EQ(Write().value().kernels, 1U);
  // A row that fits no cache takes the value from a temp.
  train_["c"] = 2 * kLongestCachedRow;
  const std::string source = Write().value().source;
  EXPECT_THAT(source.substr(source.find("namespace reduce_rows")), Not(HasSubstr("erf")));
}

TEST_F(GeneratorTest, EachDeviceGetsOnlyTheFastFormsThatHelpIt) {
  const NodeId x = Input("x", {a_, c_});
  const NodeId quotient = graph_.Pointwise("div", {graph_.Pointwise("log", {x}), x});
  graph_.AddOutput("y", graph_.Cast(quotient, Dtype::kBFloat16));
  EXPECT_THAT(Write().value().source, HasSubstr("__fdividef(logf("));
  gpu_.kind = DeviceKind::kHost;
  EXPECT_THAT(Write().value().source, HasSubstr("__logf(x_value) / x_value"));
}

double BytesRead(const Generated& generated) {
  double bytes = 0;
  for (const Traffic& launch : generated.traffic) bytes += launch.read_bytes;
  return bytes;
}

TEST_F(GeneratorTest, TrafficCountsEachPassThatLoadsARow) {
  constexpr double kMatrixBytes = 256 * 1024 * 4;
  graph_.AddOutput("y", Softmax(Input("x", {a_, c_})));
  EXPECT_EQ(BytesRead(Write().value()), kMatrixBytes);
  EXPECT_EQ(Write().value().traffic.at(0).written_bytes, kMatrixBytes);
  EXPECT_EQ(BytesRead(Write({{"rows0.cache", "none"}}).value()), 2 * kMatrixBytes);
  EXPECT_EQ(BytesRead(Write({{"rows0.cache", "none"}, {"rows0.online_softmax", "no"}}).value()),
            3 * kMatrixBytes);
}

TEST_F(GeneratorTest, ALongRowIsReadOnceIfAClusterHoldsIt) {
  graph_.AddOutput("y", Softmax(Input("x", {a_, c_})));
  gpu_.max_shared_bytes = 227 << 10;
  const auto expect = [&](int64_t length, const std::vector<std::string>& cluster, double reads) {
    train_["c"] = length;
    const Generated generated = Write().value();
    EXPECT_EQ(ParsePlan(generated.source).value().launches.at(0).cluster, cluster) << length;
    EXPECT_EQ(BytesRead(generated), reads * 256 * 4 * static_cast<double>(length)) << length;
  };
  expect(49152, {}, 1);
  expect(65536, {"4"}, 1);
  expect(393216, {"8"}, 1);
  expect(524288, {}, 2);
  gpu_.architecture = "sm_80";
  expect(65536, {}, 2);
}

TEST_F(GeneratorTest, ALogSumExpReadsItsRowOnceWithoutACache) {
  const NodeId x = Input("x", {a_, c_});
  const auto constant = [&](double value) {
    return graph_.Constant(value, Dtype::kFloat32, {a_, c_});
  };
  const NodeId maximum = OfRow("max", x);
  const NodeId infinite =
      graph_.Pointwise("eq", {graph_.Pointwise("abs", {maximum}), constant(INFINITY)});
  const NodeId shift = graph_.Pointwise("where", {infinite, constant(0), maximum});
  graph_.AddOutput(
      "y",
      graph_.Reduce("sum", graph_.Pointwise("exp", {graph_.Pointwise("sub", {x, shift})}), {1}));
  gpu_.max_shared_bytes = 227 << 10;
  for (const int64_t length : {1 << 10, 1 << 15, 1 << 17, 1 << 20}) {
    train_["c"] = length;
    const Generated generated = Write().value();
    EXPECT_EQ(BytesRead(generated), 256 * 4 * static_cast<double>(length));
    EXPECT_THAT(generated.source, Not(HasSubstr("_cache")));
  }
}

TEST_F(GeneratorTest, AStridedRowIsReadOnceIfATileHoldsIt) {
  const Shape shape = {a_, b_, c_};
  const NodeId x = Input("x", shape);
  const NodeId squares = graph_.Reduce("sum", graph_.Pointwise("mul", {x, x}), {1});
  graph_.AddOutput(
      "y",
      graph_.Pointwise("div", {x, graph_.View(squares, shape, {Axis(shape, 0), Axis(shape, 2)})}));
  const auto reads = [&](int64_t length, const std::map<std::string, std::string>& preferred) {
    train_["b"] = length;
    return BytesRead(Write(preferred).value()) / (256 * 1024 * 4 * static_cast<double>(length));
  };
  for (const int64_t length : {8, 64, 100, 4096}) EXPECT_EQ(reads(length, {}), 1) << length;
  EXPECT_EQ(reads(4097, {}), 2);
  EXPECT_EQ(reads(64, {{"reduction0.threads", "per_column"}}), 2);
}

TEST_F(GeneratorTest, TrafficCountsAProductsOperandsAndArithmetic) {
  graph_.AddOutput("y", graph_.Matmul(Input("x", {a_, b_}), Input("w", {b_, c_})));
  for (const char* method : {"library", "tiles"}) {
    const Traffic product = Write({{"matmul0.method", method}}).value().traffic.at(0);
    EXPECT_EQ(product.read_bytes, (256 * 64 + 64 * 1024) * 4) << method;
    EXPECT_EQ(product.flops + product.product_flops, 2 * 256 * 64 * 1024) << method;
  }
}

TEST_F(GeneratorTest, TrafficIncludesEveryInputUnderAnySchedule) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    const TestProblem problem = ProblemOf(RandomProblem(seed).graph, train_);
    Random random(seed);
    Choices drawn([&](const Decision& decision) { return random.Below(decision.values.size()); });
    double input_bytes = 0;
    for (NodeId id = 0; id < problem.graph.size(); ++id)
      if (problem.graph[id].kind == Node::Kind::kInput)
        input_bytes += 4 * static_cast<double>(Product(problem.graph[id].shape).Evaluate(train_));
    EXPECT_GE(BytesRead(Generate(problem.graph, problem.task, gpu_, drawn).value()), input_bytes)
        << "seed " << seed;
  }
}

TEST_F(GeneratorTest, RowAndColumnSumsReadTheirMatrixOnce) {
  train_["a"] = 16384;
  constexpr double kMatrixBytes = 16384.0 * 1024 * 4;
  const NodeId x = Input("x", {a_, c_});
  const NodeId gradient = graph_.Pointwise("tanh", {x});
  const Graph start = graph_;
  // The other output is element-wise, needs a row's sum, or is itself what the columns add up.
  for (int form = 0; form < 3; ++form) {
    graph_ = start;
    const NodeId other =
        form == 0 ? gradient : graph_.Pointwise("sub", {gradient, OfRow("sum", x)});
    graph_.AddOutput("dbias", graph_.Reduce("sum", form == 2 ? other : x, {0}));
    graph_.AddOutput("dweight", graph_.Reduce("sum", gradient, {0}));
    graph_.AddOutput("dx", other);
    EXPECT_LT(BytesRead(Write().value()), 1.1 * kMatrixBytes) << form;
    EXPECT_GT(BytesRead(Write({{"column_sums0.with_rows", "no"}}).value()), 2 * kMatrixBytes);
  }
}

TEST_F(GeneratorTest, TheMeanAndVarianceOfALongRowTakeOnePass) {
  const NodeId x = Input("x", {a_, c_});
  const NodeId centered = graph_.Pointwise("sub", {x, OfRow("sum", x)});
  const NodeId variance = OfRow("sum", graph_.Pointwise("mul", {centered, centered}));
  graph_.AddOutput("y", graph_.Pointwise("div", {centered, variance}));
  train_["c"] = 1 << 20;
  // The reductions of a few rows are split.
  for (const int64_t rows : {256, 4}) {
    train_["a"] = rows;
    const double bytes = static_cast<double>(rows) * (4 << 20);
    EXPECT_NEAR(BytesRead(Write().value()) / bytes, 2, 0.01);
    EXPECT_NEAR(BytesRead(Write({{"variance0.one_pass", "no"}}).value()) / bytes, 3, 0.01);
  }
}

TEST_F(GeneratorTest, OnlyWidthsThatAllTimedCasesShareBecomeConstants) {
  graph_.AddOutput("y", Softmax(Input("x", {a_, c_})));
  EXPECT_THAT(Write().value().source, HasSubstr("vectorized(x, y, 1024, row, lane);"));
  TestProblem problem = ProblemOf(graph_, train_);
  problem.task.cuda_cases.push_back({CaseRole::kHoldout, {{"a", 256}, {"b", 1}, {"c", 512}}});
  Choices heuristic;
  EXPECT_THAT(Generate(problem.graph, problem.task, gpu_, heuristic).value().source,
              Not(HasSubstr("(c == ")));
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
