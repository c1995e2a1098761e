// The worker's side of recording a ModelNew, against the real fork server.
// python/tests/test_recorder.py covers the tracer.
#include "evaluator/shell/model_recorder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <future>

#include "common/runtime/files.h"
#include "common/runtime/install.h"

namespace warpsmith {
namespace {

using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::VariantWith;

constexpr uint64_t kModelInputAddress = uint64_t{1} << 44;

Task IdentityProblemTask() {
  Task task;
  task.problem = KernelBenchProblem{
      .source =
          "import torch\n"
          "class Model(torch.nn.Module):\n"
          "    def forward(self, x): return x\n"
          "def get_inputs(): return [torch.randn(4)]\n"
          "def get_init_inputs(): return []\n",
      .binding = R"({"version": 1, "sizes": {}, "literal_sizes": false, "eval": false, )"
                 R"("arguments": {"x": "x"}, "state": {}, "outputs": ["out"]})"};
  return task;
}

RecordRequest IdentityProblemRequest() {
  return {.buffers = {{.spec = {.name = "x", .shape = {4}},
                       .address = kModelInputAddress,
                       .bytes = 16}},
          .scratch_address = 2 * kModelInputAddress,
          .scratch_stride = 1 << 20};
}

template <typename Kind>
auto FailsWith(std::string Kind::*member, const std::string& text) {
  return VariantWith<Outcome>(VariantWith<Kind>(Field(member, HasSubstr(text))));
}

TEST(ModelRecorders, RejectsASolutionForATaskWithoutAProblem) {
  ModelRecorders recorders({});
  EXPECT_THAT(recorders.ExtensionSources({}, "", {}),
              FailsWith(&Rejected::why, "warpsmith import kernelbench"));
}

TEST(ModelRecorders, ReportsAMissingPythonAsInfrastructureWithTheRemedy) {
  const char* const before = std::getenv("WARPSMITH_PYTHON");
  const std::string python = before == nullptr ? "" : before;
  setenv("WARPSMITH_PYTHON", "/nonexistent/python", 1);
  ModelRecorders recorders({});
  EXPECT_THAT(recorders.ExtensionSources(IdentityProblemTask(), "", IdentityProblemRequest()),
              FailsWith(&Infrastructure::detail, "run tools/setup"));
  setenv("WARPSMITH_PYTHON", python.c_str(), 1);
}

// One test holds these cases, because each server takes seconds to import PyTorch.
TEST(TimedModelRecorders, ClassifiesEachEndingAndKeepsServing) {
  setenv("WARPSMITH_TEST_KEY", "secret", 1);
  ModelRecorders recorders({.limit = std::chrono::seconds(2)});
  const Task task = IdentityProblemTask();
  const RecordRequest request = IdentityProblemRequest();
  const auto sources = [&](const std::string& solution) {
    return recorders.ExtensionSources(task, solution, request);
  };

  // The server must outlive the thread that needed it first.
  EXPECT_THAT(std::async(std::launch::async, sources, "def (").get(),
              FailsWith(&CompileError::log, "line 1: SyntaxError"));
  EXPECT_THAT(sources("import os; os.environ['WARPSMITH_TEST_KEY']"),
              FailsWith(&CompileError::log, "KeyError"));
  EXPECT_THAT(sources("import os; os._exit(5)"), FailsWith(&LaunchError::code, "status 5"));
  EXPECT_THAT(sources("import time; time.sleep(60)"),
              FailsWith(&ResourceError::limit, "more than 2 s"));
  EXPECT_THAT(sources("from torch.utils.cpp_extension import load_inline\n"
                      "load_inline('e', 'int f();')\n"
                      "ModelNew = Model"),
              VariantWith<std::string>(HasSubstr("// file: e/main.cpp\n\nint f();")));

  // A marker inside an extension's source starts no file.
  EXPECT_THAT(
      sources("from torch.utils.cpp_extension import load_inline\n"
              "load_inline('e', ['// file: k.cu', 'int f();'], extra_cflags=['-DA'])\n"
              "ModelNew = Model"),
      VariantWith<std::string>(testing::AllOf(HasSubstr("main.cpp\n\nint f();"),
                                              testing::EndsWith("\n// nvcc-options: -DA\n"))));

  Task broken = task;
  broken.problem = KernelBenchProblem{.source = "", .binding = "{}"};
  EXPECT_THAT(recorders.ExtensionSources(broken, "", request),
              VariantWith<Outcome>(VariantWith<Infrastructure>(
                  Field(&Infrastructure::kind, InfrastructureKind::kBadTask))));

  // Any shared library serves a solution without extensions.
  auto compiled = std::make_shared<CompiledCandidate>();
  compiled->host_code = ReadFile(ProgramDirectory() / "warpsmith-sandbox.so").value_or("");
  const auto recorder = recorders.Open(std::make_shared<Task>(task), "ModelNew = Model", compiled);
  const RecordResult result = recorder->Record(request);
  ASSERT_THAT(result, VariantWith<Recording>(Field(&Recording::error, "")));
  ASSERT_EQ(std::get<Recording>(result).results.size(), 1);
  EXPECT_EQ(std::get<Recording>(result).results[0].address, kModelInputAddress);
}

}  // namespace
}  // namespace warpsmith
