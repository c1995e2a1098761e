// Traces references with the real tracer, and compares their interpreted graphs with PyTorch.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <cmath>
#include <cstdlib>
#include <cstring>
#include <regex>

#include "common/base/random.h"
#include "common/model/tasks/plan.h"
#include "common/model/tensors/dtype.h"
#include "common/runtime/files.h"
#include "common/suite/task_shapes.h"
#include "evaluator/oracle/reference.h"
#include "generator/aten/shell/graph_tracer.h"
#include "generator/fusion/interpreter.h"
#include "tests/integration/aten_examples.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

const std::vector<Dims> kListed = {{{"a", 3}, {"b", 8}, {"c", 7}, {"h", 9}, {"w", 12}},
                                   {{"a", 2}, {"b", 4}, {"c", 4}, {"h", 6}, {"w", 6}},
                                   {{"a", 1}, {"b", 4}, {"c", 5}, {"h", 7}, {"w", 7}}};
const Dims kUnlisted = {{"a", 2}, {"b", 4}, {"c", 6}, {"h", 8}, {"w", 11}};

// An example's reference takes those of these inputs that it names.
std::vector<InputSpec> AvailableInputs() {
  const Init below_c{.kind = InitKind::kIndex, .bound = "c"};
  const Init small{.kind = InitKind::kInteger, .low = -4, .high = 3};
  const Init truth{.kind = InitKind::kInteger, .low = 0, .high = 1};
  return {{.name = "x", .shape = {"a", "b", "c"}},
          {.name = "y", .shape = {"a", "b", "c"}},
          {.name = "v", .shape = {"c"}},
          {.name = "u", .shape = {"b"}},
          {.name = "m", .shape = {"b", "c"}},
          {.name = "image", .shape = {"a", "b", "h", "w"}},
          {.name = "volume", .shape = {"a", "2", "c", "h", "w"}},
          {.name = "filters", .shape = {"b", "2", "3", "2"}},
          {.name = "strided", .shape = {"b", "c"}, .strides = {"2", "2 * b + 1"}},
          {.name = "ids", .dtype = Dtype::kInt64, .shape = {"a", "b"}, .init = below_c},
          {.name = "n", .dtype = Dtype::kInt64, .shape = {"a", "b", "c"}, .init = small},
          {.name = "mask", .dtype = Dtype::kBool, .shape = {"a", "b", "c"}, .init = truth}};
}

Task TaskOf(const AtenExample& example) {
  Task task{.id = TaskId("examples/task"), .scalars = {{.name = "s", .value = 1}}};
  const std::string body = example.body;
  std::string parameters;
  for (const InputSpec& input : AvailableInputs()) {
    if (!std::regex_search(body, std::regex("\\b" + input.name + "\\b"))) continue;
    task.inputs.push_back(input);
    parameters += input.name + ": Tensor, ";
  }
  const std::string statements = body.find("return") == std::string::npos
                                     ? "return (" + body + ").clone().contiguous()"
                                     : std::regex_replace(body, std::regex("\n"), "\n    ");
  task.reference = fmt::format("def reference({}a: int, b: int, c: int, s: float):\n    {}\n",
                               parameters, statements);
  task.outputs = {{.name = "out", .dtype = example.dtype}};
  if (*example.shape != '\0') task.outputs[0].shape = SplitList(example.shape).value();
  for (const Dims& dims : kListed) task.host_cases.push_back({.dims = dims});
  return task;
}

// Returns random elements, and writes them to `memory` in the buffer's dtype.
std::vector<double> Draw(const InputSpec& input, const BufferSpec& buffer, const Dims& dims,
                         Random& random, std::vector<char>& memory) {
  memory.resize(static_cast<size_t>(BytesOf(buffer)));
  std::vector<double> elements;
  for (size_t at = 0; at < memory.size(); at += SizeOf(input.dtype)) {
    if (input.dtype == Dtype::kFloat32) {
      const auto real = static_cast<float>(4 * random.Uniform() - 2);
      std::memcpy(&memory[at], &real, sizeof real);
      elements.push_back(real);
      continue;
    }
    const double count = input.init.kind == InitKind::kIndex
                             ? static_cast<double>(dims.at(input.init.bound))
                             : input.init.high - input.init.low + 1;
    const auto whole = static_cast<int64_t>(std::floor(input.init.low + count * random.Uniform()));
    std::memcpy(&memory[at], &whole, SizeOf(input.dtype));
    elements.push_back(static_cast<double>(whole));
  }
  return elements;
}

void ExpectSameAsPyTorch(const Task& task, const Reference& reference, const fusion::Graph& graph,
                         const Dims& dims) {
  const std::vector<BufferSpec> buffers = TaskBuffers(task, dims).value();
  Random random(1);
  fusion::Tensors inputs = {{"s", {task.scalars[0].value}}};
  std::vector<std::vector<char>> memory(task.inputs.size());
  std::vector<TensorView> views;
  for (size_t i = 0; i < task.inputs.size(); ++i) {
    inputs[task.inputs[i].name] = Draw(task.inputs[i], buffers[i], dims, random, memory[i]);
    views.push_back(ViewOfBuffer(memory[i].data(), buffers[i]));
  }
  const auto outputs = fusion::Interpret(graph, dims, inputs);
  ASSERT_TRUE(outputs) << outputs.error().message;
  const auto exact = reference.RunExact(dims, views, buffers);
  ASSERT_TRUE(exact) << exact.error().message;
  const std::vector<double>& got = outputs->at("out");
  std::vector<double> expected(got.size());
  const TensorView copy{expected.data(), Dtype::kFloat64, buffers.back().shape};
  CopyInto(ViewOf({&copy, 1}, DeviceKind::kHost, 0), 0, *exact, 0);
  for (size_t i = 0; i < got.size(); ++i) {
    if (got[i] == expected[i] || (std::isnan(got[i]) && std::isnan(expected[i]))) continue;
    ASSERT_NEAR(got[i], expected[i], 1e-5 * (1 + std::abs(got[i]))) << "element " << i;
  }
}

class AtenLowering : public testing::Test {
 protected:
  void ExpectRight(Task task) {
    SCOPED_TRACE(task.reference);
    const auto graph = tracer_.Trace(task);
    ASSERT_TRUE(graph) << graph.error().message;
    // The graph was traced for another value of the scalar.
    task.scalars[0].value = 0.75;
    const auto reference = Reference::Compile(task, DeviceKind::kHost, 0);
    ASSERT_TRUE(reference) << reference.error().message;
    for (const Dims& dims : {task.host_cases.back().dims, kUnlisted})
      ASSERT_NO_FATAL_FAILURE(ExpectSameAsPyTorch(task, *reference, *graph, dims));
  }

  std::string Refusal(const Task& task) {
    const auto graph = tracer_.Trace(task);
    return graph || graph.error().code != ErrorCode::kInvalidInput ? "" : graph.error().message;
  }

  const TempDirectory cache_ = TempDirectory::Make("aten-lowering").value();
  GraphTracer tracer_{{.cache_directory = cache_.path()}};
};

// One test covers all examples, because each test starts a Python process of its own.
TEST_F(AtenLowering, GraphsMatchPyTorchOrAreRefusedWithAReason) {
  ConfigureTorch(1);
  for (const AtenExample& example : AtenExamples()) ExpectRight(TaskOf(example));

  for (const char* body : {"torch.softmax(x, -1)", "x.reshape(a, b * c).view_as(y) + v"}) {
    for (const int64_t size : {0, 1}) {
      Task task = TaskOf({"a, b, c", body});
      task.host_cases.push_back({.dims = {{"a", 1}, {"b", size}, {"c", 1}, {"h", 1}, {"w", 1}}});
      ExpectRight(task);
    }
  }

  for (const auto& [body, reason] : std::vector<std::pair<const char*, const char*>>{
           {"x.sort(-1)[0]", "the operation sort is not supported"},
           {"torch.fmax(x, y)", "the operation fmax is not supported"},
           {"x + torch.avg_pool1d(x, [c])", "avg_pool1d needs a size that never varies"},
           {"x + torch.rand_like(x)", "draws random numbers"},
           {"x * 2 if c > 5 else x * 3", "different branches"},
           {"x * 2 if s == 1.0 else x * 3", "different branches"},
           {"x * 2 if bool(x.sum() > 0) else x * 3", "depends on tensor values"},
           {"x + x[mask].sum()", "depends on tensor values"},
           {"x.scatter(2, n.abs(), y)", "scatter is not supported unless"},
           {"x + torch.from_file('absent', size=1)", "not allowed"},
           {"x + __import__('os').getpid()", "does not compile"}})
    EXPECT_THAT(Refusal(TaskOf({"a, b, c", body})), HasSubstr(reason)) << body;
  Task optional = TaskOf({"a, b, c", "x + v"});
  optional.inputs[1].present = "a - 1";
  EXPECT_EQ(Refusal(optional), "optional inputs are not supported");

  // The reshapes of a group normalization cancel, so only the group's index needs a division.
  const auto groups = tracer_.Trace(TaskOf({"a, b, c", "torch.group_norm(x, 2)"}));
  EXPECT_THAT(ToString(groups.value()), HasSubstr("[a, (b / 2) * 2, c] input x"));

  // Another tracer answers from the cache, and needs Python only for a new task.
  ::setenv("WARPSMITH_PYTHON", "/bin/false", 1);
  GraphTracer second({.cache_directory = cache_.path()});
  EXPECT_TRUE(second.Trace(TaskOf(AtenExamples().front())));
  EXPECT_EQ(second.Trace(TaskOf({"a, b, c", "x + 12345"})).error().code, ErrorCode::kMissing);
  ::unsetenv("WARPSMITH_PYTHON");
}

TEST_F(AtenLowering, ReplacesAProcessThatHangsOrEnds) {
  const auto script = cache_.path() / "python";
  ::setenv("WARPSMITH_PYTHON", script.c_str(), 1);
  GraphTracer tracer(
      {.cache_directory = cache_.path(), .task_time_limit = std::chrono::seconds(5)});
  for (const auto& [behavior, reason] : std::vector<std::pair<std::string, std::string>>{
           {"exec sleep 600", "the tracer exceeded its time limit"},
           {"exit 1", "the tracer's process ended"},
           {R"(echo '{"refusal": "an answer"}' >&3)", "an answer"}}) {
    const std::string text = "#!/bin/sh\necho ready >&3\nread -r task <&3\n" + behavior + "\n";
    ASSERT_TRUE(WriteFileAtomically(script, text, Sync::kNo));
    std::filesystem::permissions(script, std::filesystem::perms::owner_all);
    EXPECT_EQ(tracer.Trace(TaskOf({"a, b, c", "x + 1"})).error(),
              (Error{ErrorCode::kInvalidInput, reason}));
  }
  ::unsetenv("WARPSMITH_PYTHON");
}

}  // namespace
}  // namespace warpsmith
