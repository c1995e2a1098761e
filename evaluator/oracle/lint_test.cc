// Tasks that cannot be used, or that somebody could pass without doing the work.
#include "evaluator/oracle/lint.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <chrono>
#include <filesystem>
#include <fstream>

#include "evaluator/oracle/lint_suites.h"
#include "evaluator/oracle/testing_tasks.h"
#include "evaluator/oracle/work_counts.h"
#include "tests/support/fake_oracle_device.h"

namespace warpsmith {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

std::string Problems(const Task& task, size_t late_timings = 0) {
  FakeOracleDevice device;
  device.late_timings = late_timings;
  const auto reference = Reference::Compile(task, DeviceKind::kHost, 0);
  if (!reference) return reference.error().message;
  std::string all;
  for (const TaskProblem& problem : FindTaskProblems(task, *reference, device))
    all += (all.empty() ? "" : "\n") + problem.text;
  EXPECT_EQ(device.held(), 0u) << "buffers were left behind";
  return all;
}

// y[rows] of x[rows, cols].
Task RowTask(const std::string& body) {
  Task task = SoftmaxTask();
  task.outputs[0] = FloatOutput("y", {"rows"});
  task.reference = "def reference(x: Tensor) -> Tensor:\n    return " + body + "\n";
  return task;
}

TEST(Lint, RefusesAnOutputThatPyTorchLeavesUnspecified) {
  EXPECT_THAT(Problems(RowTask("torch.topk(x, 2, 1, True, False)[0][:, 0].contiguous()")),
              HasSubstr("pass sorted=True"));
  EXPECT_EQ(Problems(RowTask("torch.topk(x, min(2, x.size(1)), 1, True, False)[0].sum(1)")), "");
  Task padded = RowTask("y");
  const auto writing_from = [&](const std::string& row) {
    padded.reference =
        "def reference(x: Tensor) -> Tensor:\n    y = torch.empty([x.size(0)], dtype=x.dtype)\n" +
        ("    y[" + row + ":] = torch.amax(x, 1)[" + row + ":]\n    return y\n");
    return Problems(padded);
  };
  EXPECT_THAT(writing_from("1"), HasSubstr("use torch.zeros"));
  EXPECT_EQ(writing_from("0"), "");
}

TEST(Lint, AcceptsAProtocolsTrivialOutputOnlyIfNoWrongConstantPasses) {
  const auto problems = [](const std::string& body) {
    Task task = RowTask(body);
    task.allow_trivial = true;
    task.protocol = Protocol::kKernelbench;
    return Problems(task);
  };
  EXPECT_EQ(problems("torch.amax(x, 1) * 0"), "");
  EXPECT_THAT(problems("1 + torch.sin(torch.amax(x, 1)) * 1e-6"), HasSubstr("would pass"));
}

TEST(Lint, RestartsItsTimeLimitForEachCheckOfACase) {
  Task task = RowTask("torch.amax(x, 1)");
  task.host_cases.resize(1);
  FakeOracleDevice device;
  const auto reference = Reference::Compile(task, DeviceKind::kHost, 0);
  ASSERT_TRUE(reference);
  std::vector<size_t> begun;
  Work() = {};
  (void)FindTaskProblems(task, *reference, device, [&](size_t number) { begun.push_back(number); });
  EXPECT_GE(Work().fp64_references, 10U);
  EXPECT_GT(begun.size(), Work().fp64_references) << "each draw and each changed input restarts it";
  EXPECT_THAT(begun, testing::Each(0U));
}

Case Of(CaseRole role, int64_t rows, int64_t cols) {
  return {role, {{"rows", rows}, {"cols", cols}}};
}

// ---- references that fail where nobody has looked

TEST(Lint, AnEdgeCaseOrAHoldoutWhoseReferenceThrowsIsNamed) {
  Task task = RowTask("torch.amax(x, [-1])");
  task.host_cases = {Of(CaseRole::kTrain, 16, 64), Of(CaseRole::kEdge, 5, 0)};
  EXPECT_THAT(Problems(task),
              StartsWith("case {cols: 0, rows: 5}: the reference failed: amax(): "));
  task.host_cases[1] = Of(CaseRole::kEdge, 0, 5);
  EXPECT_EQ(Problems(task), "");
  task = RowTask("torch.sum(x.reshape([16, -1]), 1)");
  task.host_cases = {Of(CaseRole::kTrain, 16, 64), Of(CaseRole::kHoldout, 17, 65)};
  EXPECT_THAT(Problems(task), StartsWith("case {cols: 65, rows: 17}: the reference failed: "));
}

TEST(Lint, AReferenceThatCanNeverBeTimedIsRefusedButNotForAPauseOfTheMachine) {
  EXPECT_THAT(Problems(SoftmaxTask(), /*late_timings=*/100),
              StartsWith("case {cols: 64, rows: 16}: the reference cannot be timed: "));
  EXPECT_EQ(Problems(SoftmaxTask(), /*late_timings=*/1), "");
}

TEST(Lint, AWorkerThatIsTooSlowToTimeAReferenceDoesNotBlameTheTask) {
  FakeOracleDevice device;
  device.late_timings = 100;
  const Task task = SoftmaxTask();
  const auto reference = Reference::Compile(task, DeviceKind::kHost, 0);
  EXPECT_TRUE(LintTask(task, *reference, device));
}

TEST(Lint, EveryCaseThatGivesAnotherShapeIsNamed) {
  Task task = RowTask("torch.sum(x, -1)[:16].clone()");
  task.host_cases = {Of(CaseRole::kTrain, 16, 64), Of(CaseRole::kEdge, 17, 1),
                     Of(CaseRole::kEdge, 18, 3)};
  EXPECT_EQ(
      Problems(task),
      "case {cols: 1, rows: 17}: output `y`: the reference returns shape [16], the task declares "
      "[17]\n"
      "case {cols: 3, rows: 18}: output `y`: the reference returns shape [16], the task declares "
      "[18]");
}

TEST(Lint, AnOutputWithNanThatMayNotBeAnsweredIsRefused) {
  Task task = SoftmaxTask();
  task.reference = "def reference(x: Tensor) -> Tensor:\n    return torch.log(x)\n";
  EXPECT_THAT(Problems(task),
              AllOf(HasSubstr("output `y` holds NaN"), HasSubstr("equal_nan: true")));
  task.outputs[0].equal_nan = true;
  EXPECT_EQ(Problems(task), "");
}

TEST(Lint, AnInputThatTheReferenceChangesMustBeAnOutputToo) {
  Task task = SoftmaxTask();
  task.reference = "def reference(x: Tensor) -> Tensor:\n    return torch.softmax(x.mul_(2), -1)\n";
  EXPECT_THAT(Problems(task), AllOf(HasSubstr("the reference writes to input `x`"),
                                    HasSubstr("work on `x.clone()`")));
  task.reference = "def reference(x: Tensor) -> Tensor:\n    return x.mul_(2).exp_()\n";
  task.outputs[0].name = "x";
  EXPECT_EQ(Problems(task), "");
}

TEST(Lint, IndicesOffTheLastAxisAreCompared) {
  Task task = SoftmaxTask();
  task.inputs[0] = FloatInput("x", {"rows", "cols", "63"});
  task.outputs = {{.name = "i",
                   .dtype = Dtype::kInt64,
                   .shape = {"rows", "63"},
                   .compare = CompareKind::kIndexByValue,
                   .index_into = "x"}};
  task.reference = "def reference(x: Tensor) -> Tensor:\n    return torch.argmax(x, 1)\n";
  task.host_cases = {Of(CaseRole::kTrain, 4, 17)};
  EXPECT_EQ(Problems(task), "");
}

// ---- content that is made of what was drawn

TEST(Lint, ContentIsWhatThenMakesOfTheDrawnNumbers) {
  Task task = SoftmaxTask();
  task.inputs[0] = FloatInput("x", {"rows", "rows"});
  task.outputs[0] = FloatOutput("y", {"rows", "rows"});
  task.inputs[0].init.then = "torch.triu(x)";
  task.host_cases = {Of(CaseRole::kTrain, 16, 1)};
  // A lower triangle that is not empty is a NaN, which no candidate could match.
  task.reference =
      "def reference(x: Tensor) -> Tensor:\n"
      "    return torch.exp(x) + 0.0 / (torch.sum(torch.abs(torch.tril(x, -1))) == "
      "0.0).to(x.dtype)\n";
  EXPECT_EQ(Problems(task), "");
  task.inputs[0].init.then = "x + 1";
  EXPECT_THAT(Problems(task), HasSubstr("output `y` holds NaN"));
}

TEST(Lint, AThenThatCannotBeUsedIsNamed) {
  Task task = SoftmaxTask();
  task.inputs[0].init.then = "torch.softmx(x, 1)";
  EXPECT_THAT(Problems(task), AllOf(HasSubstr("input `x`, then"), HasSubstr("softmx")));
  task.inputs[0].init.then = "torch.sum(x, -1)";
  EXPECT_THAT(Problems(task), HasSubstr("gives shape [16], the input has [16, 64]"));
  task.inputs[0].init.then = "torch.dropout(x, 0.5, True)";
  EXPECT_THAT(Problems(task), HasSubstr("torch.dropout draws random numbers"));
  task.inputs[0].init.then = "torch.from_file('secret', False, 8)";
  EXPECT_THAT(Problems(task), HasSubstr("torch.from_file is not allowed"));
}

// ---- tolerances

TEST(Lint, AToleranceThatOnlyAFewElementsNeedIsRefused) {
  // One row in 25 is near e^20, the others are near e^-20.
  Task task = RowTask("torch.exp(20 * torch.tanh(torch.sum(x, -1) - 28))");
  task.host_cases = {Of(CaseRole::kTrain, 4096, 256)};
  EXPECT_THAT(Problems(task), HasSubstr("zeros would pass in nine of ten elements of output `y`"));
}

TEST(Lint, AllowTrivialSkipsOnlyTheChecksAgainstTrivialOutputs) {
  for (const std::string body : {"x * 0.0", "x.clone()", "torch.ones_like(x)", "torch.log(x)"}) {
    Task task = SoftmaxTask();
    task.reference = "def reference(x: Tensor) -> Tensor:\n    return " + body + "\n";
    EXPECT_NE(Problems(task), "") << body;
    task.allow_trivial = true;
    if (body == "torch.log(x)")
      EXPECT_THAT(Problems(task), HasSubstr("holds NaN"));
    else
      EXPECT_EQ(Problems(task), "") << body;
  }
}

TEST(Lint, ElementsThatReallyAreZeroAreNoFault) {
  Task task = SoftmaxTask();
  task.reference = "def reference(x: Tensor) -> Tensor:\n    return torch.relu(x - 1.7)\n";
  EXPECT_EQ(Problems(task), "") << "nineteen of twenty are zero";
}

TEST(Lint, ASumThatHardlyChangesWithOtherContentDependsOnItAllTheSame) {
  Task task = SoftmaxTask();
  task.outputs[0] = FloatOutput("y", {"1"});
  task.outputs[0].rtol = 1e-3;
  task.inputs[0].init = {.kind = InitKind::kUniform};
  task.reference = "def reference(x: Tensor) -> Tensor:\n    return torch.sum(x).reshape([1])\n";
  for (int64_t rows = 60; rows < 68; ++rows) {  // about 16,384 elements: luck differs
    task.host_cases = {Of(CaseRole::kTrain, rows, 256)};
    EXPECT_THAT(Problems(task), Not(HasSubstr("do not depend"))) << rows;
  }
}

// ---- whole suites

class SuitesOfTasks : public testing::Test {
 protected:
  SuitesOfTasks() {
    EXPECT_TRUE(::mkdtemp(folder_));
    settings_.device = "host";
    settings_.open = [](DeviceKind) { return std::make_unique<FakeOracleDevice>(); };
  }
  ~SuitesOfTasks() override { std::filesystem::remove_all(folder_); }

  void Add(const std::string& id, const std::string& body, const std::string& cases = "") {
    text_ += "  - id: " + id +
             "\n    inputs: {x: {dtype: float32, shape: [n]}}\n"
             "    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}\n"
             "    reference: |\n      def reference(x: Tensor, n: int) -> Tensor:\n" +
             body + "    cases: " + (cases.empty() ? "{train: [{n: 1000}]}" : cases) + "\n";
  }
  // The exit status and what was said.
  std::pair<int, std::string> Lint() {
    const std::string path = std::string(folder_) + "/s.yaml";
    std::ofstream(path) << text_;
    testing::internal::CaptureStderr();
    const int status = LintSuites({&path, 1}, settings_);
    std::string said = testing::internal::GetCapturedStderr();
    for (size_t at = said.find(folder_); at != std::string::npos; at = said.find(folder_))
      said.erase(at, std::string(folder_).size() + 1);
    // A slow machine also prints progress.
    for (size_t at = said.find("linted "); at != std::string::npos; at = said.find("linted "))
      said.erase(at, said.find('\n', at) + 1 - at);
    return {status, said};
  }

  char folder_[32] = "/tmp/warpsmith-lint-XXXXXX";
  std::string text_ = "suite: s\ntasks:\n";
  LintSettings settings_;
};

// The other references must end within the time limit that stops an endless one.
using TimedSuitesOfTasks = SuitesOfTasks;

TEST_F(TimedSuitesOfTasks, EveryTaskIsLookedAtWhateverTheOnesBeforeDid) {
  Add("endless", "          while n > 0:\n              x = x + 1\n          return x\n");
  Add("zeros", "          return x * 0\n");
  Add("huge", "          return x + torch.ones([n * 1000000000]).sum()\n");
  Add("fine", "          return x * 2\n");
  Add("edge", "          return x[1:] * 2\n", "\n      {train: [{n: 10}]}");
  settings_.memory = uint64_t{4} << 30;
  settings_.limit = std::chrono::seconds(5);
  const auto [status, said] = Lint();
  EXPECT_NE(status, 0);
  EXPECT_THAT(said, AllOf(HasSubstr("s.yaml:11: task s/endless: case {n: 1000}: its reference took "
                                    "more than 5 s; make it finish, or the case smaller\n"),
                          HasSubstr("task s/zeros: zeros would pass as output `y`"),
                          HasSubstr("task s/huge: case {n: 1000}: the reference failed: "),
                          HasSubstr("allocate memory"),
                          HasSubstr("task s/edge: case {n: 10}: output `y`: the reference returns "
                                    "shape [9], the task declares [10]"),
                          Not(HasSubstr("s/fine"))));
}

TEST_F(SuitesOfTasks, ParallelLintPrintsTheMessagesOfASerialLint) {
  for (int i = 0; i < 12; ++i)
    Add("t" + std::to_string(i),
        i % 3 == 0 ? "          return x * 0\n" : "          return x * 2\n");
  settings_.memory = uint64_t{16} << 30;
  const auto serial = Lint();
  EXPECT_THAT(serial.second, AllOf(HasSubstr("s/t0: zeros"), HasSubstr("s/t9: zeros")));
  settings_.processes = 3;
  EXPECT_EQ(Lint(), serial);
}

TEST_F(SuitesOfTasks, OnlyTasksThatPassedAreSkippedLater) {
  settings_.cache = std::string(folder_) + "/cache/a.passed";
  settings_.device = "auto";
  Add("fine", "          return x * 2\n");
  const std::string passing = text_;
  Add("zeros", "          return x * 0\n");
  for (int i = 0; i < 2; ++i) EXPECT_THAT(Lint().second, HasSubstr("s/zeros: zeros would pass"));

  settings_.open = [](DeviceKind) { return Fail(ErrorCode::kMissing, "a reference was run"); };
  text_ = passing;
  for (const char* device : {"auto", "host", "cuda"}) {
    settings_.device = device;
    EXPECT_EQ(Lint(), (std::pair<int, std::string>{0, ""})) << device;
  }
  text_.replace(text_.find("x * 2"), 5, "x * 3");
  EXPECT_EQ(Lint(), (std::pair<int, std::string>{3, "a reference was run\n"}));
}

TEST_F(SuitesOfTasks, CasesOfAGpuAreLookedAtOnTheCpuWhereTheyAreSmall) {
  Add("t", "          return torch.amax(x, 0) + x\n",
      "\n      gpu: {train: [{n: 100000000}], edge: [{n: 0}]}\n      host: {train: [{n: 10}]}");
  settings_.device = "auto";
  const auto [status, said] = Lint();
  EXPECT_EQ(status, 2);
  EXPECT_THAT(said,
              AllOf(HasSubstr("s.yaml: note: gpu cases too large to run here without a GPU: 1\n"),
                    HasSubstr("s.yaml:10: task s/t: case {n: 0}: the reference failed")));
  settings_.device = "host";
  EXPECT_EQ(Lint(), (std::pair<int, std::string>{0, ""}));
}

}  // namespace
}  // namespace warpsmith
