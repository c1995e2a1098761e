// Tests properties of seeded random graphs, of their cases and of their text.
#include "tools/synthesis/draw_graph.h"

#include <gmock/gmock.h>

#include <cmath>
#include <set>

#include "common/suite/task_shapes.h"
#include "tools/synthesis/cases.h"
#include "tools/synthesis/task_text.h"
#include "tools/synthesis/testing.h"

namespace warpsmith::synthesis {
namespace {

TEST(ValueRange, FollowsFunctionsSumsAndProducts) {
  const ValueRange square = MappedRange(UniformRange(-1, 2), [](double x) { return x * x; });
  EXPECT_EQ(std::pair(square.low, square.high), std::pair(0.0, 4.0));
  EXPECT_FALSE(square.positive());
  EXPECT_TRUE(SumRange(square, UniformRange(0.5, 1)).positive());
  EXPECT_FALSE(RangeWithZeros(UniformRange(0.5, 1)).positive());
  const ValueRange product = ProductRange(UniformRange(-1, 2), UniformRange(-3, 1));
  EXPECT_EQ(std::pair(product.low, product.high), std::pair(-6.0, 3.0));
  const ValueRange exponential = MappedRange({}, [](double x) { return std::exp(x); });
  EXPECT_EQ(ProductRange(exponential, exponential).high, kUnbounded);
}

TEST(Extent, NestedWindowsMatchPyTorchsFormula) {
  const Extent nested = Extent{0}.Windows(5, 2, 0).Windows(3, 2, 1).Windows(2, 2, 0);
  for (int64_t n = 13; n < 100; ++n)
    EXPECT_EQ(nested.At({n}), (((n - 5) / 2 + 1 + 2 - 3) / 2 + 1 - 2) / 2 + 1) << n;
}

TEST(DrawGraph, UsesEveryFamilyAndKeepsOperandsInTheirDomains) {
  std::set<std::string> families, needing_positive;
  std::set<size_t> lengths;
  for (uint64_t stream = 0; stream < 1500; ++stream) {
    Random random(7, stream);
    const TypedGraph graph = DrawGraph(random);
    SCOPED_TRACE(ReferenceText(graph));
    lengths.insert(graph.operators.size());
    std::set<size_t> read = {graph.operators.back().result};
    for (const TypedOperator& applied : graph.operators) {
      families.insert(applied.family);
      read.insert(applied.operands.begin(), applied.operands.end());
      read.insert(applied.parameters.begin(), applied.parameters.end());
      const ValueRange& range = graph.tensors[applied.result].range;
      ASSERT_TRUE(range.low <= range.high && std::isfinite(range.rms));
      if (!std::set<std::string>{"log", "sqrt", "rsqrt", "reciprocal"}.contains(applied.name))
        continue;
      needing_positive.insert(applied.name);
      ASSERT_GT(graph.tensors[applied.operands[0]].range.low, 0);
    }
    ASSERT_EQ(read.size(), graph.tensors.size()) << "a tensor is unused";
  }
  EXPECT_THAT(lengths, testing::ElementsAre(1, 2, 3, 4, 5));
  EXPECT_EQ(needing_positive.size(), 4u);
  EXPECT_THAT(families,
              testing::ElementsAre("broadcast", "convolution", "elementwise", "layout", "matmul",
                                   "norm", "pooling", "reduction", "scan", "softmax"));
}

TEST(DrawGraph, TasksParseWithTheGraphsShapesAndEnoughWork) {
  for (uint64_t stream = 0; stream < 120; ++stream) {
    Random random(8, stream);
    const TypedGraph graph = DrawGraph(random);
    const GraphCases cases = ChooseCases(graph, random);
    const std::string text = SuiteHeader("drawn") + TaskEntry(graph, cases, stream, "train");
    SCOPED_TRACE(text);
    const auto suite = ParseSynthesizedSuite(text);
    ASSERT_TRUE(suite) << suite.error().message;
    const Task& task = suite->tasks[0];
    EXPECT_EQ(task.cuda_cases.size(), 4u);
    for (const Case& of : task.host_cases) {
      Sizes sizes;
      for (const Dimension& dimension : graph.dimensions) {
        sizes.push_back(of.dims.at(dimension.name));
        EXPECT_EQ(sizes.back() % dimension.multiple, 0);
      }
      const auto buffers = TaskBuffers(task, of.dims);
      ASSERT_TRUE(buffers);
      const Shape& output = graph.tensors[graph.operators.back().result].shape;
      EXPECT_EQ(ElementsOf(buffers->back()), ElementCount(output, sizes));
      for (const TypedTensor& tensor : graph.tensors)
        EXPECT_GT(ElementCount(tensor.shape, sizes), 0);
      if (of.role == CaseRole::kEdge) continue;
      EXPECT_GE(EagerTimeUs(graph, sizes, kHostThroughput), kMinHostTimeUs);
    }
    EXPECT_NE(cases.gpu.train, cases.gpu.holdout);
    EXPECT_NE(cases.host.train, cases.host.holdout);
  }
}

TEST(Cases, GpuSamplesKeepTheReducedLengthsAndShrinkTheOthers) {
  size_t sampled = 0;
  for (uint64_t stream = 0; stream < 300; ++stream) {
    Random random(9, stream);
    const TypedGraph graph = DrawGraph(random);
    const GraphCases cases = ChooseCases(graph, random);
    const std::vector<Sizes> samples = GpuSamples(graph, cases);
    SCOPED_TRACE(ReferenceText(graph));
    for (const TypedOperator& applied : graph.operators) {
      if (!std::set<std::string>{"reduction", "scan", "softmax"}.contains(applied.family)) continue;
      ASSERT_EQ(samples.size(), 2u);
      ASSERT_FALSE(applied.reduced.empty());
      ++sampled;
      const Shape& operand = graph.tensors[applied.operands[0]].shape;
      for (const auto& [sample, gpu] :
           {std::pair(samples[0], cases.gpu.train), std::pair(samples[1], cases.gpu.holdout)}) {
        const int64_t length = ElementCount(applied.reduced, gpu);
        EXPECT_EQ(ElementCount(applied.reduced, sample), length);
        EXPECT_GE(ElementCount(operand, sample), kMinSampleResults * length);
        EXPECT_LT(ElementCount(operand, sample), ElementCount(operand, gpu));
      }
    }
  }
  EXPECT_GT(sampled, 50u);
}

// It computes relu(x @ w) for square matrices.
TypedGraph SquareProduct(int64_t size) {
  const Shape shape = {Extent{0}, Extent{1}};
  return {.dimensions = {{"rows", size, 8}, {"cols", size, 8}},
          .tensors = {{"x", shape, {}, "normal"},
                      {"w", {Extent{1}, Extent{1}}, {}, "normal"},
                      {"t1", shape},
                      {"t2", shape}},
          .operators = {{.expression = "x @ w",
                         .operands = {0},
                         .parameters = {1},
                         .contracted = {Extent{1}},
                         .result = 2},
                        {.expression = "torch.relu(t1)", .operands = {2}, .result = 3}}};
}

TEST(Cases, EagerTimeAddsTheLongerOfTrafficAndArithmeticPerOperator) {
  EXPECT_DOUBLE_EQ(EagerTimeUs(SquareProduct(1), {1000, 1000}, kGpuThroughput),
                   2e9 / kGpuThroughput.flops_per_us + 8e6 / kGpuThroughput.bytes_per_us);
  Random random(1);
  for (const auto& [size, in_range] : {std::pair(256, true), std::pair(8192, false)}) {
    const TypedGraph graph = SquareProduct(size);
    EXPECT_EQ(GpuTimeInRange(graph, ChooseCases(graph, random)), in_range) << size;
  }
}

TEST(TaskText, EachAblationRemovesOneOperator) {
  EXPECT_THAT(AblatedReferences(SquareProduct(8)),
              testing::ElementsAre(testing::HasSubstr("t1 = x\n    t2 = torch.relu(t1)\n"),
                                   testing::HasSubstr("t1 = x @ w\n    t2 = t1\n")));
}

}  // namespace
}  // namespace warpsmith::synthesis
