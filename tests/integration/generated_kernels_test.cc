// Generated candidates run on the host device, and their outputs match the graph interpreter's.
// WARPSMITH_GENERATOR_SEEDS sets the number of random graphs.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdlib>
#include <functional>
#include <limits>
#include <map>
#include <regex>
#include <string>
#include <vector>

#include "common/base/parse.h"
#include "common/base/random.h"
#include "common/runtime/files.h"
#include "common/suite/resolve.h"
#include "devices/cuda/nvrtc_compiler.h"
#include "devices/host/cpu_facts.h"
#include "devices/host/test_lane.h"
#include "devices/host/tool_process.h"
#include "devices/host/toolchain.h"
#include "generator/fusion/generator.h"
#include "generator/fusion/interpreter.h"
#include "generator/fusion/random_graphs.h"
#include "tests/support/like_an_h200.h"
#include "tests/support/machine_features.h"

namespace warpsmith::fusion {
namespace {

using ::testing::HasSubstr;

uint64_t Setting(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): no test sets a variable.
  return text != nullptr ? ParseWhole<uint64_t>(text).value_or(otherwise) : otherwise;
}

// A GPU whose limits the host device shares, so that its schedules run there.
DeviceFacts SmallGpu() {
  DeviceFacts device = LikeAnH200();
  device.max_shared_bytes = HostFacts().max_shared_bytes;
  return device;
}

// A GPU on which short rows already need a cluster.
DeviceFacts GpuWithSmallBlocks() {
  DeviceFacts device = LikeAnH200();
  device.max_threads_per_block = 128;
  device.max_shared_bytes = 8192;
  return device;
}

// Keeps the 16 bits of a bfloat16.
uint16_t UpperBits(double value) {
  return std::bit_cast<uint32_t>(static_cast<float>(value)) >> 16U;
}
double FromUpperBits(uint16_t bits) { return std::bit_cast<float>(uint32_t{bits} << 16U); }

void AddInput(TestLane& lane, const InputSpec& input, std::vector<double>& values) {
  if (input.dtype == Dtype::kFloat32) {
    lane.Floats(input.name, {values.begin(), values.end()});
    return;
  }
  std::vector<uint16_t> bits;
  for (double& value : values) {
    bits.push_back(UpperBits(value));
    value = FromUpperBits(bits.back());
  }
  lane.Input(input.name, input.dtype, bits);
}

void ExpectClose(const std::vector<float>& got, const std::vector<double>& expected) {
  constexpr double kTolerance = 2e-4;
  double largest = 0;
  for (const double value : expected) largest = std::max(largest, std::abs(value));
  for (size_t i = 0; i < expected.size(); ++i)
    ASSERT_NEAR(got.at(i), expected[i], kTolerance * largest) << "at element " << i;
}

// The host device has no clusters, and runs blocks in sequence. This keeps each block's partial
// results in static memory instead, and repeats the launch, which completes one more reduction.
std::string WithEmulatedClusters(std::string source) {
  if (source.find("cluster: ") == std::string::npos) return source;
  std::string repeated = "$1$2";
  for (size_t at = 0; (at = source.find("= row_reduce(", at + 1)) != std::string::npos;)
    repeated += "$1$2";
  for (const auto& [gpu, host] : std::map<std::string, std::string>{
           {"(  - kernel: .*\n(?:    .*\n){3})    cluster: .*\n(.*\n)", repeated},
           {"#include <cooperative_groups.h>|auto cluster = .*", ""},
           {"__shared__ T partial;", "static T all[512]; T& partial = all[blockIdx.x];"},
           {R"(cluster\.sync)", "__syncthreads"},
           {R"(cluster\.map_shared_rank\(&partial,)",
            "(&partial - blockIdx.x % (kThreadsPerRow / kThreads) +"}})
    source = std::regex_replace(source, std::regex(gpu), host);
  return source;
}

struct Comparison {
  std::function<Tensors(const Graph&, const Dims&)> inputs =
      [](const Graph& graph, const Dims& dims) { return RandomInputs(graph, dims, 1); };
  std::function<void(const std::vector<float>&, const std::vector<double>&)> expect = ExpectClose;
};

// The problem's inputs are float32 or bfloat16, and its outputs are float32.
void ExpectCorrect(const TestProblem& problem, const std::string& source,
                   const Comparison& comparison = {}) {
  SCOPED_TRACE(ToString(problem.graph) + source);
  const CompiledCandidate compiled = MustCompile(WithEmulatedClusters(source));
  if (compiled.binary.empty()) return;
  for (const Case& listed : problem.task.host_cases) {
    Tensors inputs = comparison.inputs(problem.graph, listed.dims);
    TestLane lane;
    // A coalesced kernel is written for the vector loop, which measurements use.
    if (source.find("namespace coalesced") != std::string::npos) lane.Vectorized();
    for (const auto& [name, size] : listed.dims) lane.Dim(name, size);
    for (const InputSpec& input : problem.task.inputs) AddInput(lane, input, inputs.at(input.name));
    const auto expected = Interpret(problem.graph, listed.dims, inputs);
    ASSERT_TRUE(expected) << expected.error().message;
    for (const auto& [name, values] : *expected)
      lane.Output(name, Dtype::kFloat32, static_cast<int64_t>(values.size()));
    const Outcome outcome = lane.Run(compiled);
    ASSERT_TRUE(IsCorrect(outcome)) << Describe(outcome);
    EXPECT_EQ(lane.Damage(), std::nullopt);
    for (const auto& [name, values] : *expected) {
      SCOPED_TRACE(fmt::format("output {} with c = {}", name, listed.dims.at("c")));
      comparison.expect(lane.Floats(name), values);
    }
  }
}

std::string SourceWith(const TestProblem& problem, const DeviceFacts& device, Choices choices) {
  const auto generated = Generate(problem.graph, problem.task, device, choices);
  EXPECT_TRUE(generated) << generated.error().message;
  return generated ? generated->source : "";
}

Choices RandomChoices(uint64_t seed) {
  return Choices([random = Random(seed, 1)](const Decision& decision) mutable {
    return random.Below(decision.values.size());
  });
}

void ExpectLaunchableOnAGpu(const TestProblem& problem, const std::string& source,
                            const std::string& architecture) {
  static NvrtcCompiler compiler;
  const auto reply = compiler.Compile(
      {.text = source, .device_kind = DeviceKind::kCuda, .architecture = architecture});
  const auto* compiled = std::get_if<CompiledCandidate>(&reply.result);
  ASSERT_NE(compiled, nullptr) << Describe(std::get<Outcome>(reply.result)) << "\n" << source;
  for (const Case& listed : problem.task.cuda_cases) {
    const auto plan =
        ResolvePlan(compiled->plan, compiled->kernels, problem.task, listed.dims, LikeAnH200());
    const auto* refusal = std::get_if<Outcome>(&plan);
    EXPECT_EQ(refusal, nullptr) << Describe(*refusal) << "\n" << source;
  }
}

TEST(GeneratedKernels, RandomGraphsWithRandomSchedulesAreCorrect) {
  const uint64_t first = Setting("WARPSMITH_GENERATOR_FIRST_SEED", 0);
  for (uint64_t seed = first; seed < first + Setting("WARPSMITH_GENERATOR_SEEDS", 24); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    const TestProblem problem = RandomProblem(seed);
    ExpectCorrect(problem, SourceWith(problem, seed % 3 == 0 ? HostFacts() : SmallGpu(),
                                      RandomChoices(seed)));
  }
}

TEST(GeneratedKernels, RandomGraphsWithOddWidthsAreCorrect) {
  const uint64_t first = Setting("WARPSMITH_GENERATOR_FIRST_SEED", 0);
  for (uint64_t seed = first; seed < first + Setting("WARPSMITH_GENERATOR_SEEDS", 24) / 3; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    const bool host = seed % 4 != 3;
    const TestProblem problem = ProblemOf(RandomProblem(seed + 2000).graph,
                                          {{"a", 3}, {"b", host ? 7 : 3}, {"c", host ? 21 : 259}});
    ExpectCorrect(problem, SourceWith(problem, host ? HostFacts() : SmallGpu(),
                                      seed % 2 == 0 ? Choices() : RandomChoices(seed)));
  }
}

// Checks random schedules in which every decision that offers `value` takes it. Most random graphs
// have no such decision, so this skips those whose source lacks `text`.
void ExpectCorrectWhereOffered(const DeviceFacts& device, const Dims& train,
                               const std::string& parameter, const std::string& value,
                               const std::string& text) {
  uint64_t seed = Setting("WARPSMITH_GENERATOR_FIRST_SEED", 0);
  const uint64_t wanted = Setting("WARPSMITH_GENERATOR_SEEDS", 24) / 6;
  uint64_t found = 0;
  for (const uint64_t end = seed + 50 * wanted; found < wanted && seed < end; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    const TestProblem problem = ProblemOf(RandomProblem(seed).graph, train);
    Random random(seed, 3);
    const auto choose = [&](const Decision& decision) -> size_t {
      const auto offered = std::ranges::find(decision.values, value);
      if (decision.name.ends_with(parameter) && offered != decision.values.end())
        return static_cast<size_t>(offered - decision.values.begin());
      // Another method could give the emulation of clusters too many rows.
      return decision.name.starts_with("reduction") ? decision.heuristic
                                                    : random.Below(decision.values.size());
    };
    const std::string source = SourceWith(problem, device, Choices(choose));
    if (source.find(text) == std::string::npos) continue;
    ExpectCorrect(problem, source);
    if (found++ % 4 == 0) ExpectLaunchableOnAGpu(problem, source, "sm_90a");
  }
  EXPECT_EQ(found, wanted);
}

TEST(GeneratedKernels, RandomGraphsAreCorrectInTilesOfStridedRows) {
  ExpectCorrectWhereOffered(SmallGpu(), {{"a", 19}, {"b", 21}, {"c", 12}}, ".threads", "per_tile",
                            "lie kRows apart");
}

TEST(GeneratedKernels, RandomGraphsAreCorrectInClusters) {
  ExpectCorrectWhereOffered(GpuWithSmallBlocks(), {{"a", 2}, {"b", 4}, {"c", 520}},
                            ".blocks_per_row", "4", "cluster: 4");
}

// Returns a matrix's maximum, softmax, log_softmax and logsumexp as PyTorch decomposes them.
Graph SoftmaxFamily(size_t axis) {
  Graph graph;
  Shape shape = {Index::Dimension("b"), Index::Dimension("c")};
  if (axis == 0) std::swap(shape[0], shape[1]);
  const auto apply = [&](const char* name, const std::vector<NodeId>& operands) {
    return graph.Pointwise(name, operands);
  };
  const auto expand = [&](NodeId id) { return graph.View(id, shape, {Axis(shape, 1 - axis)}); };
  const auto constant = [&](double value) {
    return graph.Constant(value, Dtype::kFloat32, {shape[1 - axis]});
  };
  const NodeId x = graph.Input("x", Dtype::kFloat32, shape);
  const auto less = [&](NodeId shift) { return apply("sub", {x, expand(shift)}); };
  const auto sum = [&](NodeId shift) {
    return graph.Reduce("sum", apply("exp", {less(shift)}), {axis});
  };
  const NodeId maximum = graph.Reduce("max", x, {axis});
  const NodeId is_infinite = apply("eq", {apply("abs", {maximum}), constant(INFINITY)});
  const NodeId finite = apply("where", {is_infinite, constant(0), maximum});
  graph.AddOutput("maximum", maximum);
  graph.AddOutput("logsumexp", apply("add", {apply("log", {sum(finite)}), finite}));
  graph.AddOutput("softmax", apply("div", {apply("exp", {less(maximum)}), expand(sum(maximum))}));
  graph.AddOutput("log_softmax",
                  apply("sub", {less(maximum), expand(apply("log", {sum(maximum)}))}));
  return graph;
}

constexpr int64_t kSpecialRows = 16;

// Returns element `col` of a row that tests an online softmax. `usual` is in [-1, 1).
float SpecialElement(int64_t row, int64_t col, int64_t length, float usual) {
  constexpr float kLargest = std::numeric_limits<float>::max();
  const bool first = col == 0;
  const bool last = col + 1 == length;
  switch (row) {
    case 0: return col < length - 3 ? -INFINITY : usual;
    case 1: return -INFINITY;
    case 2: return col == length / 2 ? INFINITY : usual;
    case 3: return first ? NAN : (last ? INFINITY : usual);
    case 4: return first ? INFINITY : (last ? NAN : usual);
    case 5: return last ? NAN : -INFINITY;
    case 6: return NAN;
    case 7: return INFINITY;
    case 8: return 1e5F + 4 * usual;
    case 9: return -1e5F + 4 * usual;
    case 10: return static_cast<float>(col) / 64;
    case 11: return last ? kLargest : usual;
    case 12: return -kLargest;
    case 13: return first ? NAN : usual;
    case 14: return first ? usual : -INFINITY;
    default: return usual;
  }
}

Comparison OnSpecialRows(size_t axis) {
  const auto inputs = [axis](const Graph& graph, const Dims& dims) {
    Tensors tensors = RandomInputs(graph, dims, 1);
    const int64_t rows = dims.at("b");
    const int64_t length = dims.at("c");
    for (int64_t at = 0; double& x : tensors.at("x")) {
      x = SpecialElement(axis == 1 ? at / length : at % rows, axis == 1 ? at % length : at / rows,
                         length, static_cast<float>(x));
      ++at;
    }
    return tensors;
  };
  const auto expect = [](const std::vector<float>& got, const std::vector<double>& expected) {
    for (size_t i = 0; i < expected.size(); ++i)
      ASSERT_THAT(double{got.at(i)},
                  ::testing::NanSensitiveDoubleNear(
                      expected[i], std::isfinite(expected[i]) ? 5e-6 * std::abs(expected[i]) : 0))
          << "at element " << i;
  };
  return {inputs, expect};
}

TEST(GeneratedKernels, EverySoftmaxScheduleKeepsInfinitiesNansAndLargeOffsets) {
  struct Form {
    size_t axis;
    int64_t length;
    std::map<std::string, std::string> preferred;
    const char* text;
  };
  for (Form form : std::vector<Form>{
           {1, 1000, {{"rows0.cache", "none"}}, "terms[e] ="},
           {1, 1001, {{"rows0.cache", "shared"}, {"rows0.threads_per_row", "64"}}, "col + shift"},
           {1,
            1000,
            {{"rows0.keep_powers", "yes"}, {"rows0.online_softmax", "no"}},
            "computed_cache"},
           {1, 3000, {}, "cluster: "},
           {1, 3001, {}, "cluster: "},
           {0, 100, {}, "lie kRows apart"},
           {0,
            100,
            {{"reduction0.threads", "per_column"}, {"columns0.vector", "4"}},
            "row_max[e]"}}) {
    const bool online =
        form.preferred.try_emplace("rows0.online_softmax", "yes").first->second == "yes";
    const TestProblem problem =
        ProblemOf(SoftmaxFamily(form.axis), {{"a", 1}, {"b", kSpecialRows}, {"c", form.length}});
    DeviceFacts device = form.length < 3000 ? SmallGpu() : GpuWithSmallBlocks();
    device.sm_count = 1;  // A larger device would split the reductions of so few rows.
    const std::string source = SourceWith(problem, device, Choices(form.preferred));
    EXPECT_THAT(source, HasSubstr(form.text));
    EXPECT_EQ(source.find("earlier_max") != std::string::npos, online);
    ExpectCorrect(problem, source, OnSpecialRows(form.axis));
  }
}

// Returns a convolution with random settings, whose last axis has the length `c`.
NodeId RandomConvolution(Graph& graph, uint64_t seed) {
  Random random(seed, 2);
  const auto draw = [&](int64_t least, int64_t most) {
    return least + static_cast<int64_t>(random.Below(static_cast<uint64_t>(most - least + 1)));
  };
  const bool transposed = seed % 2 == 1;
  const int64_t spatial = draw(1, 2);
  Convolution by{.groups = draw(1, 2)};
  const int64_t inputs = draw(1, 3);
  const int64_t outputs = draw(1, 5);
  Shape input = {Index::Dimension("a"), inputs * by.groups};
  Shape weight = transposed ? Shape{input[1], outputs} : Shape{outputs * by.groups, inputs};
  Shape result = {input[0], outputs * by.groups};
  for (int64_t axis = 0; axis < spatial; ++axis) {
    const int64_t taps = draw(1, 4);
    by.stride.push_back(draw(1, 3));
    by.dilation.push_back(random.Chance(0.2) ? 2 : 1);
    by.padding.push_back(draw(0, taps / 2));
    by.output_padding.push_back(transposed ? draw(0, by.stride.back() - 1) : 0);
    input.push_back(axis + 1 == spatial ? Index::Dimension("c") : Index(7));
    weight.emplace_back(taps);
    const int64_t span = by.dilation.back() * (taps - 1) + 1 - 2 * by.padding.back();
    result.push_back(
        AsSize(transposed ? (input.back() - 1) * by.stride.back() + span + by.output_padding.back()
                          : (input.back() - span) / by.stride.back() + 1));
  }
  const auto first = transposed ? LibraryOp::kConvTranspose1d : LibraryOp::kConv1d;
  const NodeId x = graph.Input("x", Dtype::kFloat32, input);
  return graph.Add({.kind = Node::Kind::kConvolution,
                    .shape = result,
                    .operands = {x, graph.Input("w", Dtype::kFloat32, weight)},
                    .op = static_cast<LibraryOp>(static_cast<int64_t>(first) + spatial - 1),
                    .convolution = by});
}

TEST(GeneratedKernels, RandomDirectConvolutionsAreCorrect) {
  const uint64_t first = Setting("WARPSMITH_GENERATOR_FIRST_SEED", 0);
  for (uint64_t seed = first; seed < first + Setting("WARPSMITH_GENERATOR_SEEDS", 24) / 3; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    Graph graph;
    graph.AddOutput("y", graph.Pointwise("tanh", {RandomConvolution(graph, seed)}));
    const TestProblem problem = ProblemOf(graph, {{"a", 2}, {"b", 1}, {"c", 22}});
    ExpectCorrect(problem,
                  SourceWith(problem, seed % 8 == 7 ? SmallGpu() : HostFacts(), Choices()));
  }
}

// Returns x minus its row's sum of x * g, which resembles the gradient of a norm's input.
NodeId LessRowProduct(Graph& graph, NodeId x, NodeId g) {
  const Shape shape = graph[x].shape;
  const NodeId sums = graph.Reduce("sum", graph.Pointwise("mul", {x, g}), {1});
  return graph.Pointwise("sub", {x, graph.View(sums, shape, {Axis(shape, 0)})});
}

TEST(GeneratedKernels, ColumnSumsAreCorrectInTheKernelOfTheRows) {
  Graph graph;
  const Shape shape = {Index::Dimension("b"), Index::Dimension("c")};
  const NodeId x = graph.Input("x", Dtype::kFloat32, shape);
  const NodeId g = graph.Input("g", Dtype::kFloat32, shape);
  graph.AddOutput("dx", LessRowProduct(graph, x, g));
  graph.AddOutput("dweight", graph.Reduce("sum", graph.Pointwise("mul", {x, g}), {0}));
  graph.AddOutput("dbias", graph.Reduce("sum", g, {0}));
  const TestProblem problem = ProblemOf(graph, {{"a", 1}, {"b", 67}, {"c", 264}});
  for (std::map<std::string, std::string> preferred :
       std::vector<std::map<std::string, std::string>>{
           {{"rows0.threads_per_row", "32"}},
           {{"rows0.cache", "shared"}},
           {{"rows0.cache", "none"}, {"rows0.vector", "1"}}}) {
    preferred.insert({{"column_sums0.with_rows", "yes"}, {"column_sums1.with_rows", "yes"}});
    const std::string source = SourceWith(problem, SmallGpu(), Choices(preferred));
    EXPECT_THAT(source, HasSubstr("x, g, temp0, temp1, dx"));
    ExpectCorrect(problem, source);
    ExpectLaunchableOnAGpu(problem, source, "sm_90a");
  }
}

TEST(GeneratedKernels, AOnePassVarianceSurvivesALargeMean) {
  Graph graph;
  const Shape shape = {Index::Dimension("b"), Index::Dimension("c")};
  const NodeId x = graph.Pointwise("add", {graph.Input("x", Dtype::kFloat32, shape),
                                           graph.Constant(300, Dtype::kFloat32, shape)});
  const NodeId count = graph.Cast(graph.IndexValue(shape[1], {shape[0]}), Dtype::kFloat32);
  const NodeId mean = graph.Pointwise("div", {graph.Reduce("sum", x, {1}), count});
  const NodeId centered = graph.Pointwise("sub", {x, graph.View(mean, shape, {Axis(shape, 0)})});
  graph.AddOutput("y", graph.Reduce("sum", graph.Pointwise("mul", {centered, centered}), {1}));
  const TestProblem problem = ProblemOf(graph, {{"a", 1}, {"b", 2}, {"c", 32768}});
  const std::string source = SourceWith(problem, SmallGpu(), Choices());
  EXPECT_THAT(source, HasSubstr("double row_sum"));
  ExpectCorrect(problem, source);
}

TEST(GeneratedKernels, RowsOfAnOddWidthMoveInVectors) {
  Graph graph;
  const Shape shape = {Index::Dimension("b"), Index::Dimension("c")};
  const NodeId x = graph.Input("x", Dtype::kBFloat16, shape);
  const NodeId weight = graph.Broadcast(graph.Input("w", Dtype::kFloat32, {shape[1]}), shape);
  const NodeId wide = graph.Cast(x, Dtype::kFloat32);
  graph.AddOutput("y", LessRowProduct(graph, graph.Pointwise("erf", {wide}), weight));
  graph.AddOutput("z", graph.Cast(graph.Reduce("argmax", wide, {1}), Dtype::kFloat32));
  const TestProblem problem = ProblemOf(graph, {{"a", 1}, {"b", 9}, {"c", 1021}});
  for (const std::string cache : {"registers", "shared", "none", "local"}) {
    const std::map<std::string, std::string> preferred = {{"rows0.cache", cache},
                                                          {"rows0.threads_per_row", "64"}};
    const bool host = cache == "local";
    const std::string source =
        SourceWith(problem, host ? HostFacts() : SmallGpu(), Choices(preferred));
    EXPECT_THAT(source, HasSubstr(host ? "memcpy(" : "load_vec<kVec>(x + "));
    ExpectCorrect(problem, source);
    if (cache == "registers") ExpectLaunchableOnAGpu(problem, source, "sm_90a");
  }
}

TEST(GeneratedKernels, IntegerKeysKeepTheOrderOfTiesZerosInfinitiesAndNans) {
  Graph graph;
  const Shape shape = {Index::Dimension("b"), Index::Dimension("c")};
  const NodeId x = graph.Input("x", Dtype::kFloat32, shape);
  const auto whole = [&](double scale) {
    const NodeId factor = graph.Constant(scale, Dtype::kFloat32, shape);
    return graph.Pointwise("trunc", {graph.Pointwise("mul", {x, factor})});
  };
  // The first has both zeros and a few ones. The second has NaNs, and the third has infinities.
  const std::vector<NodeId> operands = {whole(1.05), graph.Pointwise("div", {whole(32), whole(16)}),
                                        graph.Pointwise("div", {x, whole(1.05)})};
  for (const NodeId operand : operands)
    for (const bool largest : {true, false})
      graph.AddOutput(
          fmt::format("y{}", graph.outputs().size()),
          graph.Cast(graph.TopK(operand, 1, largest ? 32 : 9, largest), Dtype::kFloat32));
  const TestProblem problem = ProblemOf(graph, {{"a", 1}, {"b", 6}, {"c", 328}});
  for (const std::string threads : {"1", "32", "64"}) {
    const auto chooser = [&](const Decision& decision) {
      if (!decision.name.ends_with(".threads_per_row")) return decision.heuristic;
      return static_cast<size_t>(std::ranges::find(decision.values, threads) -
                                 decision.values.begin());
    };
    const std::string source = SourceWith(problem, SmallGpu(), Choices(chooser));
    EXPECT_THAT(source, HasSubstr(threads == "32" ? "__reduce_max_sync" : "key > best[slot]"));
    ExpectCorrect(problem, source);
  }
}

TEST(GeneratedKernels, RandomGraphsCompileForGpus) {
  for (uint64_t seed = 0; seed < Setting("WARPSMITH_GENERATOR_SEEDS", 24) / 2; ++seed) {
    TestProblem problem = RandomProblem(seed + 1000);
    problem = ProblemOf(problem.graph, {{"a", 64}, {"b", 64}, {"c", 1024}});
    ExpectLaunchableOnAGpu(problem, SourceWith(problem, LikeAnH200(), RandomChoices(seed)),
                           seed % 2 == 0 ? "sm_80" : "sm_90a");
  }
}

// Returns the sums over the padded windows of a matrix `x`.
NodeId WindowSums(Graph& graph, NodeId x, int64_t height, int64_t width, int64_t padding) {
  const Shape shape = {graph[x].shape[0], graph[x].shape[1], height, width};
  const Index row = Axis(shape, 0) + Axis(shape, 2) - height / 2;
  const Index col = Axis(shape, 1) + Axis(shape, 3) - padding;
  const NodeId padded =
      graph.Branch({row, shape[0] - 1 - row, col, shape[1] - 1 - col},
                   graph.View(x, shape, {row, col}), graph.Constant(0, Dtype::kFloat32, shape));
  return graph.Reduce("sum", padded, {2, 3});
}

TEST(GeneratedKernels, WindowsFlipsAndTransposesAreCorrectInVectors) {
  const auto expect = [](const std::function<NodeId(Graph&, NodeId)>& result, const char* text) {
    Graph graph;
    const Shape shape = {Index::Dimension("b"), Index::Dimension("c")};
    graph.AddOutput("y", result(graph, graph.Input("x", Dtype::kFloat32, shape)));
    const TestProblem problem = ProblemOf(graph, {{"a", 1}, {"b", 12}, {"c", 72}});
    const std::map<std::string, std::string> wide = {{"elements0.vector", "4"}};
    const std::string source = SourceWith(problem, SmallGpu(), Choices(wide));
    EXPECT_THAT(source, HasSubstr(text));
    ExpectCorrect(problem, source);
  };
  expect([](Graph& graph, NodeId x) { return WindowSums(graph, x, 3, 3, 1); }, "x_window[8]");
  expect([](Graph& graph, NodeId x) { return WindowSums(graph, x, 1, 7, 6); }, "x_window[2]");
  expect([](Graph& graph, NodeId x) { return graph.Permute(x, {1, 0}); }, "store_vec");
  expect(
      [](Graph& graph, NodeId x) {
        const Shape shape = graph[x].shape;
        const std::vector<Index> flip = {Axis(shape, 0), shape[1] - 1 - Axis(shape, 1)};
        return graph.View(graph.Scan("sum", graph.View(x, shape, flip), 1), shape, flip);
      },
      "y_out[kVec - 1 - e]");
}

TEST(GeneratedKernels, TheLastBlockOfAHugeExactGridStaysWithinItsElements) {
  constexpr int64_t kPerBlock = 1024;
  Graph graph;
  const Shape shape = {Index::Dimension("a"), Index::Dimension("c")};
  graph.AddOutput("y", graph.Pointwise("neg", {graph.Input("x", Dtype::kFloat32, shape)}));
  for (const int64_t blocks : {(1 << 20) + 1, 3 << 19}) {
    std::string code = SourceWith(ProblemOf(graph, {{"a", blocks}, {"b", 1}, {"c", kPerBlock}}),
                                  SmallGpu(), Choices());
    ASSERT_THAT(code, HasSubstr(fmt::format("ceil_div(a * c, {})", kPerBlock)));
    // Only the last block runs, on buffers that hold only its own elements.
    code = code.substr(code.find("namespace"));
    code = std::regex_replace(code, std::regex("__global__.* kernel"), "__device__ void block");
    code = std::regex_replace(code, std::regex("blockIdx.x"), fmt::format("{}u", blocks - 1));
    code = std::regex_replace(code, std::regex("gridDim.x"), fmt::format("{}u", blocks));
    code += fmt::format(
        "__global__ void last(const float* x, float* y, int64_t skipped) {{\n"
        "  elementwise::block(x - skipped, y - skipped, {}, {});\n}}\n",
        blocks, kPerBlock);
    TestLane lane;
    lane.Floats("x", std::vector<float>(kPerBlock, 2)).Output("y", Dtype::kFloat32, kPerBlock);
    const std::string arguments = fmt::format("x, y, {}", (blocks - 1) * kPerBlock);
    const Outcome outcome = lane.Run(CandidateText("last", "1", "256", arguments, code));
    ASSERT_TRUE(IsCorrect(outcome)) << Describe(outcome) << code;
    EXPECT_THAT(lane.Floats("y"), ::testing::Each(-2));
  }
}

TEST(GeneratedKernels, ExpensiveValuesAreCorrectInEveryCache) {
  Graph graph;
  const Shape shape = {Index::Dimension("b"), Index::Dimension("c")};
  const auto less_its_maximum = [&](NodeId id) {
    const NodeId maximum = graph.View(graph.Reduce("max", id, {1}), shape, {Axis(shape, 0)});
    return graph.Pointwise("sub", {id, maximum});
  };
  const NodeId x = graph.Input("x", Dtype::kFloat32, shape);
  const NodeId first = less_its_maximum(graph.Pointwise("erf", {x}));
  const NodeId second = graph.Pointwise("tanh", {graph.Pointwise("add", {first, x})});
  graph.AddOutput("y", graph.Pointwise("add", {less_its_maximum(second), first}));
  const TestProblem problem = ProblemOf(graph, {{"a", 1}, {"b", 3}, {"c", 1024}});
  for (const std::string cache : {"registers", "shared", "local"}) {
    const std::map<std::string, std::string> preferred = {{"rows0.cache", cache}};
    const std::string source =
        SourceWith(problem, cache == "local" ? HostFacts() : SmallGpu(), Choices(preferred));
    EXPECT_THAT(source, HasSubstr("computed_cache1"));
    ExpectCorrect(problem, source);
  }
}

// Returns whether a candidate has an instruction that takes 8 or 16 square roots at once.
bool HasVectorSquareRoot(const std::string& source) {
  const TempDirectory folder = TempDirectory::Make("warpsmith-disassembly-").value();
  EXPECT_TRUE(WriteText(folder.path() / "candidate", MustCompile(source).binary));
  return RunTool({"/bin/sh", "-c", "objdump -d candidate | grep -q 'vsqrtps.*[yz]mm'"},
                 folder.path(), {})
      .ok;
}

TEST(GeneratedKernels, DefaultReductionsOfFastFunctionsAreVectorizedOnTheHost) {
  if (!MachineHasAvx2()) GTEST_SKIP() << "this CPU lacks AVX2";
  const auto source_of = [](const std::string& function, size_t axis, Choices choices) {
    Graph graph;
    const NodeId x =
        graph.Input("x", Dtype::kFloat32, {Index::Dimension("b"), Index::Dimension("c")});
    const NodeId root = graph.Pointwise("sqrt", {graph.Pointwise(function, {x})});
    graph.AddOutput("y", graph.Reduce("sum", root, {axis}));
    return SourceWith(ProblemOf(graph, {{"a", 1}, {"b", 64}, {"c", 128}}), HostFacts(),
                      std::move(choices));
  };
  size_t count = 0;
  for (const char* function : {"exp", "expm1", "log", "log1p", "tanh", "erf", "sigmoid"})
    EXPECT_TRUE(HasVectorSquareRoot(source_of(function, count++ % 2, Choices()))) << function;
  EXPECT_FALSE(HasVectorSquareRoot(source_of("lgamma", 0, Choices())));  // This is a libm call.
}

TEST(GeneratedKernels, DefaultProductsAndPoolingOfOddWidthsAreVectorizedOnTheHost) {
  if (!MachineHasAvx2()) GTEST_SKIP() << "this CPU lacks AVX2";
  const Index b = Index::Dimension("b");
  const Index c = Index::Dimension("c");
  for (const bool pools : {false, true}) {
    Graph graph;
    const Shape windows = {b, c, 2};
    const NodeId x = graph.Input("x", Dtype::kFloat32, {b, c * 2});
    const NodeId result =
        pools ? graph.Reduce(
                    "max",
                    graph.View(x, windows,
                               {Axis(windows, 0) / 2, Axis(windows, 1) * 2 + Axis(windows, 2)}),
                    {2})
              : graph.Matmul(graph.Input("w", Dtype::kFloat32, {b, b}), x);
    graph.AddOutput("y", graph.Pointwise("sqrt", {graph.Pointwise("abs", {result})}));
    const TestProblem problem = ProblemOf(graph, {{"a", 1}, {"b", 10}, {"c", 21}});
    const std::string source = SourceWith(problem, HostFacts(), Choices());
    EXPECT_TRUE(HasVectorSquareRoot(source)) << source;
    ExpectCorrect(problem, source);
  }
}

// The host device has no tensor cores. This function computes the same product from the fragments
// that PTX's "Matrix Fragments for mma.m16n8k16" assigns to each lane.
constexpr std::string_view kEmulatedMma = R"(
__device__ float half_of(unsigned word, int k) {
  return __uint_as_float(word >> (k % 2 * 16) << 16);
}
__device__ void mma_m16n8k16_bf16(float (&d)[4], const unsigned (&a)[4], const unsigned (&b)[2]) {
  const int group = lane_id() / 4, thread = lane_id() % 4;
  for (int i = 0; i < 4; ++i)
    for (int k = 0; k < 16; ++k)
      d[i] += half_of(__shfl_sync(~0u, a[i / 2 + k / 8 * 2], group * 4 + k % 8 / 2), k) *
              half_of(__shfl_sync(~0u, b[k / 8], (thread * 2 + i % 2) * 4 + k % 8 / 2), k);
})";

// The sizes give tiles inside the matrix and across its edges. A float32 product of widened
// operands uses tensor cores too.
TEST(GeneratedKernels, TensorCoreProductsMatchWithAnEmulatedInstruction) {
  const Index m = Index::Dimension("b");
  const Index k = Index::Dimension("c");
  for (const auto& [transposed, dtype] :
       {std::pair(false, Dtype::kBFloat16), {true, Dtype::kBFloat16}, {false, Dtype::kFloat32}}) {
    Graph graph;
    const NodeId x = graph.Input("x", Dtype::kBFloat16, {m, k});
    const NodeId weight = transposed
                              ? graph.Permute(graph.Input("w", Dtype::kBFloat16, {72, k}), {1, 0})
                              : graph.Input("w", Dtype::kBFloat16, {k, 72});
    const NodeId product = graph.Matmul(graph.Cast(x, dtype), graph.Cast(weight, dtype));
    graph.AddOutput("y", graph.Pointwise("tanh", {graph.Cast(product, Dtype::kFloat32)}));
    const TestProblem problem =
        ProblemOf(graph, {{"a", 1}, {"b", 32}, {"c", transposed ? 256 : 72}});
    std::string source = SourceWith(problem, SmallGpu(), Choices());
    ExpectLaunchableOnAGpu(problem, source, "sm_80");
    const std::string include = "#include <warpsmith/mma.cuh>";
    ASSERT_THAT(source, HasSubstr(include));
    EXPECT_THAT(source, HasSubstr("first_n + kTileN <= "));
    ExpectCorrect(problem, source.replace(source.find(include), include.size(), kEmulatedMma));
  }
}

}  // namespace
}  // namespace warpsmith::fusion
