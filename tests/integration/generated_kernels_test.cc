// Generated candidates run on the host device, and their outputs match the graph interpreter's.
// WARPSMITH_GENERATOR_SEEDS sets the number of random graphs.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <bit>
#include <cmath>
#include <cstdlib>
#include <functional>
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

void ExpectClose(const std::vector<float>& got, const std::vector<double>& expected,
                 double tolerance) {
  double largest = 0;
  for (const double value : expected) largest = std::max(largest, std::abs(value));
  for (size_t i = 0; i < expected.size(); ++i)
    ASSERT_NEAR(got.at(i), expected[i], tolerance * largest) << "at element " << i;
}

// The problem's inputs are float32 or bfloat16, and its outputs are float32.
void ExpectCorrect(const TestProblem& problem, const std::string& source, double tolerance = 2e-4) {
  SCOPED_TRACE(ToString(problem.graph) + source);
  const CompiledCandidate compiled = MustCompile(source);
  if (compiled.binary.empty()) return;
  for (const Case& listed : problem.task.host_cases) {
    Tensors inputs = RandomInputs(problem.graph, listed.dims, 1);
    TestLane lane;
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
      ExpectClose(lane.Floats(name), values, tolerance);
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

TEST(GeneratedKernels, TensorCoreProductsMatchWithAnEmulatedInstruction) {
  const Index m = Index::Dimension("b");
  const Index k = Index::Dimension("c");
  for (const bool transposed : {false, true}) {
    Graph graph;
    const NodeId x = graph.Input("x", Dtype::kBFloat16, {m, k});
    const NodeId weight = transposed
                              ? graph.Permute(graph.Input("w", Dtype::kBFloat16, {24, k}), {1, 0})
                              : graph.Input("w", Dtype::kBFloat16, {k, 24});
    graph.AddOutput(
        "y", graph.Pointwise("tanh", {graph.Cast(graph.Matmul(x, weight), Dtype::kFloat32)}));
    const TestProblem problem =
        ProblemOf(graph, {{"a", 1}, {"b", 32}, {"c", transposed ? 256 : 32}});
    std::string source = SourceWith(problem, SmallGpu(), Choices());
    ExpectLaunchableOnAGpu(problem, source, "sm_80");
    const std::string include = "#include <warpsmith/mma.cuh>";
    ASSERT_THAT(source, HasSubstr(include));
    ExpectCorrect(problem, source.replace(source.find(include), include.size(), kEmulatedMma));
  }
}

}  // namespace
}  // namespace warpsmith::fusion
