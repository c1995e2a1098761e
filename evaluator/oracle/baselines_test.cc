// Baselines beside eager PyTorch, in the blocks of a confirmation: what they are worth to a right
// candidate, and that nothing which is wrong with one of them is ever the candidate's fault.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <limits>

#include "common/runtime/files.h"
#include "common/suite/task_shapes.h"
#include "evaluator/oracle/compiled_baseline.h"
#include "evaluator/oracle/empty_call.h"
#include "evaluator/oracle/packages.h"
#include "tests/support/oracle_rig.h"

namespace warpsmith {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// A reference of another text in place of the task's, which fails from some run on.
class Other : public BaselineKind {
 public:
  explicit Other(std::string name, std::string returns = "torch.softmax(x, -1)", int runs = 1 << 30)
      : name_(std::move(name)), returns_(std::move(returns)), runs_(runs) {}

  std::string name() const override { return name_; }
  Result<std::unique_ptr<Baseline>> MakeReady(const BaselineCase& of) override {
    Task task = of.task;
    task.reference = "def reference(x: Tensor) -> Tensor:\n    return " + returns_ + "\n";
    ASSIGN_OR_RETURN(const auto reference, Reference::Compile(task, DeviceKind::kHost, 0));
    ASSIGN_OR_RETURN(auto eager, EagerBaseline()->MakeReady(
                                     {task, of.timed_case, reference, of.buffers, of.inputs}));
    return std::make_unique<Ready>(std::move(eager), runs_);
  }

 private:
  struct Ready : Baseline {
    Ready(std::unique_ptr<Baseline> of, int runs) : eager(std::move(of)), left(runs) {}
    void Renew(size_t set) override { eager->Renew(set); }
    Result<Values> Run(size_t set) override {
      if (left-- <= 0) return Fail(ErrorCode::kUnavailable, "it broke");
      return eager->Run(set);
    }
    std::unique_ptr<Baseline> eager;
    int left;
  };
  const std::string name_, returns_;
  const int runs_;
};

BaselineKinds Beside(std::vector<Other> others) {
  BaselineKinds kinds{.eager = EagerBaseline(), .others = {}};
  for (Other& other : others) kinds.others.push_back(std::make_unique<Other>(std::move(other)));
  return kinds;
}

std::vector<std::string> Names(const Correct& correct) {
  std::vector<std::string> names;
  for (const Measurement& m : correct.measurements) names.push_back(m.baseline);
  return names;
}

TEST(Baselines, AConfirmationHasAFigureForEachAndTheScoreIsOverEagerAlone) {
  OracleUnderTest oracle(Beside({Other("graph"), Other("compile")}));
  oracle.device().time_us = 200;
  Task task = SoftmaxTask();
  task.precision = Precision::kFull;
  ASSERT_EQ(oracle.Label(task, Claiming(100), Depth::kConfirm), "correct") << oracle.Story();
  const Correct correct = oracle.Get<Correct>();
  EXPECT_THAT(Names(correct), ElementsAre("eager", "graph", "compile"));
  EXPECT_TRUE(correct.missing.empty());
  EXPECT_NEAR(correct.speedup, 2, 1e-9);
  for (const Measurement& m : correct.measurements) {
    EXPECT_EQ(m.precision, Precision::kFull);
    EXPECT_EQ(m.candidate_block_us.size(), m.baseline_block_us.size()) << "paired, block by block";
    EXPECT_NEAR(m.speedup, 2, 1e-9);
  }
}

// Eager PyTorch under another name, whose n-th run takes the time that `set_time(n)` sets.
class Clocked : public BaselineKind {
 public:
  Clocked(std::string name, std::function<void(int)> set_time)
      : name_(std::move(name)), set_time_(std::move(set_time)) {}

  std::string name() const override { return name_; }
  Result<std::unique_ptr<Baseline>> MakeReady(const BaselineCase& of) override {
    auto ready = std::make_unique<Ready>();
    ASSIGN_OR_RETURN(ready->eager, EagerBaseline()->MakeReady(of));
    ready->set_time = set_time_;
    return std::unique_ptr<Baseline>(std::move(ready));
  }

 private:
  struct Ready : Baseline {
    void Renew(size_t set) override { eager->Renew(set); }
    Result<Values> Run(size_t set) override {
      set_time(runs++);
      return eager->Run(set);
    }
    std::unique_ptr<Baseline> eager;
    std::function<void(int)> set_time;
    int runs = 0;
  };
  const std::string name_;
  const std::function<void(int)> set_time_;
};

TEST(Baselines, TheFixedChargeOfSmallTensorsDoesNotDependOnATiming) {
  OracleUnderTest oracle({.eager = EagerBaseline(), .others = {}, .empty_call = EmptyCall()});
  for (const double time_us : {7.0, 170.0}) {
    oracle.device().time_us = time_us;
    ASSERT_EQ(oracle.Label(SoftmaxTask(), Claiming(100), Depth::kScreen), "correct");
    const Measurement timed = oracle.Get<Correct>().measurements.at(0);
    EXPECT_EQ(timed.fixed_us, 6.25);
    EXPECT_NEAR(timed.candidate_us, 106.25, 1e-9);
  }
}

TEST(Baselines, TheFixedChargeGrowsWithEachTempAndIsMeasuredForAMappedOne) {
  const Task task = SoftmaxTask();
  const Case timed;
  const auto reference = Reference::Compile(task, DeviceKind::kHost, 0);
  ASSERT_TRUE(reference);
  std::vector<BufferSpec> buffers(3);
  buffers.back().dtype = Dtype::kFloat32;
  buffers.back().shape = {kMmapThresholdBytes / 4 - 1};
  EXPECT_EQ(ModelledEmptyCallUs({task, timed, *reference, buffers, {}}), 7.25);
  ++buffers.back().shape[0];
  EXPECT_FALSE(ModelledEmptyCallUs({task, timed, *reference, buffers, {}}));
}

TEST(Baselines, ANoisyTieWithTheCompilerGetsMoreRounds) {
  double* time_us = nullptr;
  BaselineKinds kinds{.eager = std::make_unique<Clocked>("eager", [&](int) { *time_us = 200; }),
                      .others = {}};
  // The first run checks the values, and each round then has four runs.
  kinds.others.push_back(std::make_unique<Clocked>(
      "compile", [&](int run) { *time_us = (run + 3) / 4 % 2 == 0 ? 92 : 108; }));
  OracleUnderTest oracle(std::move(kinds));
  time_us = &oracle.device().time_us;
  *time_us = 200;
  oracle.named_baselines = {"compile"};
  ASSERT_EQ(oracle.Label(Claiming(100), Depth::kScreen), "correct") << oracle.Story();
  const Correct correct = oracle.Get<Correct>();
  ASSERT_THAT(Names(correct), ElementsAre("eager", "compile"));
  EXPECT_EQ(correct.measurements[1].comparison, Comparison::kTie);
  EXPECT_EQ(correct.measurements[1].validity, Validity::kValid);
}

TEST(Baselines, MoreTimingAttemptsOutlastNoiseThatMasksAResult) {
  double* time_us = nullptr;
  int noisy_runs = std::numeric_limits<int>::max();
  int runs = 0;
  const auto with_attempts = [&](int attempts) {
    runs = 0;
    auto eager = std::make_unique<Clocked>("eager", [&](int) {
      ++runs;
      *time_us = runs > noisy_runs ? 200 : 100 << (runs / 4 % 7);
    });
    auto oracle = std::make_unique<OracleUnderTest>(
        BaselineKinds{.eager = std::move(eager), .others = {}}, attempts);
    time_us = &oracle->device().time_us;
    *time_us = 200;
    return oracle;
  };
  ASSERT_EQ(with_attempts(0)->Label(Claiming(100), Depth::kScreen), "infrastructure(too_noisy)");

  noisy_runs = runs;
  const auto patient = with_attempts(5);
  ASSERT_EQ(patient->Label(Claiming(100), Depth::kScreen), "correct") << patient->Story();
  const Measurement measurement = patient->Get<Correct>().measurements.at(0);
  EXPECT_EQ(measurement.attempt, 3);
  EXPECT_EQ(measurement.validity, Validity::kValid);
}

TEST(Baselines, OtherDepthsTimeAgainstEagerOnly) {
  OracleUnderTest oracle(Beside({Other("graph")}));
  oracle.device().time_us = 100;
  ASSERT_EQ(oracle.Label(Claiming(50), Depth::kScreen), "correct") << oracle.Story();
  EXPECT_THAT(Names(oracle.Get<Correct>()), ElementsAre("eager"));
}

TEST(Baselines, AFarSlowerCandidateIsTimedAgainstTheNamedOnes) {
  OracleUnderTest oracle(
      Beside({Other("graph"), Other("compile"), Other("breaks", "torch.softmax(x, -1)", 5)}));
  oracle.device().time_us = 100;
  oracle.named_baselines = {"compile", "breaks"};
  const FakeBehaviour slow = Honest([](const FakeRun& run) {
    Softmax(run);
    if (Rows(run) == 16) KernelTakes(std::chrono::milliseconds(10));
  });
  for (const Depth depth : {Depth::kScreen, Depth::kConfirm}) {
    ASSERT_EQ(oracle.Label(slow, depth), "correct") << oracle.Story();
    const Correct correct = oracle.Get<Correct>();
    ASSERT_THAT(Names(correct), ElementsAre("eager", "compile"));
    EXPECT_EQ(correct.measurements[1].baseline_block_us.size(), 3u);
    EXPECT_EQ(correct.measurements[1].comparison, Comparison::kSlower);
    EXPECT_NEAR(SpeedupOver(correct, "compile"), correct.speedup, 1e-9);
    EXPECT_EQ(std::ranges::count(correct.missing, "breaks", &MissingBaseline::baseline), 1);
    EXPECT_EQ(std::ranges::count(correct.missing, "graph", &MissingBaseline::baseline),
              depth == Depth::kConfirm ? 1 : 0);
  }
}

TEST(Baselines, WhatIsWrongWithOneIsToldAndCostsTheCandidateNothing) {
  OracleUnderTest oracle(
      Beside({Other("wrong", "torch.softmax(x, -1) * 1.01"), Other("absent", "no_such_thing"),
              Other("breaks", "torch.softmax(x, -1)", 9), Other("sound")}));
  oracle.device().time_us = 200;
  ASSERT_EQ(oracle.Label(Claiming(100), Depth::kConfirm), "correct") << oracle.Story();
  const Correct correct = oracle.Get<Correct>();
  EXPECT_THAT(Names(correct), ElementsAre("eager", "sound"));
  ASSERT_EQ(correct.missing.size(), 3u);
  EXPECT_EQ(correct.missing[0].baseline, "wrong");
  EXPECT_THAT(correct.missing[0].why, HasSubstr("values differ from eager"));
  EXPECT_THAT(correct.missing[1].why, HasSubstr("no_such_thing"));
  EXPECT_THAT(correct.missing[2].why, HasSubstr("it broke"));
}

TEST(Baselines, ARightKernelIsRightHoweverFarOffEagerIs) {
  // As with TF32: every timed output differs from the baseline's by more than the bound.
  BaselineKinds inexact{.eager = std::make_unique<Other>("eager", "torch.softmax(x, -1) * 1.003"),
                        .others = {}};
  OracleUnderTest oracle(std::move(inexact));
  oracle.device().time_us = 200;
  for (const Depth depth : {Depth::kScreen, Depth::kConfirm})
    EXPECT_EQ(oracle.Label(Claiming(100), depth), "correct") << oracle.Story();
  EXPECT_EQ(oracle.Label(Claiming(100,
                                  [](const FakeRun& run) {
                                    SlowSoftmax(run);
                                    for (int64_t i = 0; run.timed && i < Rows(run) * Cols(run); ++i)
                                      run.floats(1)[i] *= 0.997F;
                                  }),
                         Depth::kScreen),
            "wrong_output");
}

TEST(Baselines, NorIsItHeldToEagersBitsWhereBitsCount) {
  Task task = SoftmaxTask();
  task.outputs[0].compare = CompareKind::kExact;
  task.reference = "def reference(x: Tensor) -> Tensor:\n    return x * 2\n";
  BaselineKinds inexact{.eager = std::make_unique<Other>("eager", "x * 2.001"), .others = {}};
  OracleUnderTest oracle(std::move(inexact));
  oracle.device().time_us = 200;
  EXPECT_EQ(oracle.Label(task,
                         Claiming(100,
                                  [](const FakeRun& run) {
                                    for (int64_t i = 0; i < Rows(run) * Cols(run); ++i)
                                      run.floats(1)[i] = run.floats(0)[i] * 2;
                                    if (run.timed) KernelTakes(std::chrono::microseconds(120));
                                  }),
                         Depth::kScreen),
            "correct")
      << oracle.Story();
}

// ---- packages

DeviceFacts AHost() {
  DeviceFacts facts;
  facts.architecture = "x86_64";
  return facts;
}

// Why the softmax's case cannot be timed against a compiler's kernels, with this folder of
// packages.
std::string WhyNoPackage(const std::filesystem::path& packages,
                         std::string_view instruction_set = "x86-64-v3") {
  const Task task = SoftmaxTask();
  const auto reference = *Reference::Compile(task, DeviceKind::kHost, 0);
  const auto buffers = *TaskBuffers(task, task.host_cases[0].dims);
  const auto ready =
      CompiledBaseline("compile", AHost(), PlatformOf(AHost(), instruction_set), packages)
          ->MakeReady({task, task.host_cases[0], reference, buffers, {}});
  return ready ? "" : ready.error().message;
}

TEST(Baselines, APackageThatIsNotThereOrBrokenSaysWhatToDo) {
  const auto folder = *TempDirectory::Make("packages");
  EXPECT_THAT(WhyNoPackage(""), HasSubstr("make one with tools/baselines"));
  EXPECT_THAT(WhyNoPackage(folder.path()), HasSubstr("run tools/baselines for the suite"));

  const Task task = SoftmaxTask();
  const auto order = *OrderPackage(task, task.host_cases[0], DeviceKind::kHost,
                                   PlatformOf(AHost(), "x86-64-v3"), "compile");
  std::filesystem::create_directories(folder.path() / order.folder);
  std::ofstream(folder.path() / order.folder / "model.so") << "cut";
  EXPECT_THAT(WhyNoPackage(folder.path()), HasSubstr("delete it and run tools/baselines again"));
}

TEST(Baselines, AnAvx512MachineFallsBackToThePackagesOfEarlierReleases) {
  const auto folder = *TempDirectory::Make("packages");
  const Task task = SoftmaxTask();
  // The library is broken, so that the error names the package that the oracle chose.
  const auto add = [&](std::string_view instruction_set) {
    const auto order = *OrderPackage(task, task.host_cases[0], DeviceKind::kHost,
                                     PlatformOf(AHost(), instruction_set), "compile");
    std::filesystem::create_directories(folder.path() / order.folder);
    std::ofstream(folder.path() / order.folder / "model.so") << "cut";
    EXPECT_THAT(order.folder, HasSubstr(std::string(instruction_set) + "/"));
    return order.folder + " does not load";
  };
  const std::string narrow = add("x86-64-v3");
  EXPECT_THAT(WhyNoPackage(folder.path(), "x86-64-v4"), HasSubstr(narrow));
  EXPECT_THAT(WhyNoPackage(folder.path(), "x86-64"), HasSubstr("no package"));
  const std::string wide = add("x86-64-v4");
  EXPECT_THAT(WhyNoPackage(folder.path(), "x86-64-v4"), HasSubstr(wide));
  EXPECT_THAT(WhyNoPackage(folder.path(), "x86-64-v3"), HasSubstr(narrow));
}

TEST(Baselines, MaxAutotuneIsTimedOrMissedOnlyWhereItIsNamed) {
  BaselineKinds kinds = Beside({Other("graph"), Other("compile")});
  kinds.others.push_back(CompiledBaseline("max-autotune", AHost(), {.name = "here"}, ""));
  OracleUnderTest oracle(std::move(kinds));
  oracle.device().time_us = 200;
  ASSERT_EQ(oracle.Label(Claiming(100), Depth::kConfirm), "correct") << oracle.Story();
  EXPECT_TRUE(oracle.Get<Correct>().missing.empty());
  oracle.named_baselines = {"compile", "max-autotune"};
  ASSERT_EQ(oracle.Label(Claiming(100), Depth::kScreen), "correct") << oracle.Story();
  EXPECT_THAT(Names(oracle.Get<Correct>()), ElementsAre("eager", "compile"));
  EXPECT_THAT(oracle.Get<Correct>().missing,
              ElementsAre(testing::Field(&MissingBaseline::baseline, "max-autotune")));
}

TEST(Baselines, APackageServesOneCaseOfOneReferenceAtOnePrecision) {
  const Task task = SoftmaxTask();
  const auto folder = [](const Task& of, size_t index, const std::string& platform = "here") {
    return OrderPackage(of, of.host_cases[index], DeviceKind::kHost, {.name = platform}, "compile")
        ->folder;
  };
  Task same = task, text = task, precision = task;
  same.id = TaskId("another/softmax_rows");
  same.outputs[0].rtol = 0.1;
  text.reference += "\n";
  precision.precision = Precision::kTf32;
  EXPECT_EQ(folder(task, 0), folder(same, 0));
  EXPECT_THAT(folder(task, 0), testing::StartsWith("here/softmax_rows-"));
  EXPECT_NE(folder(task, 0), folder(task, 1));
  EXPECT_NE(folder(task, 0), folder(text, 0));
  EXPECT_NE(folder(task, 0), folder(precision, 0));
  EXPECT_NE(folder(task, 0), folder(task, 0, "there"));
  EXPECT_NE(folder(task, 0), OrderPackage(task, task.host_cases[0], DeviceKind::kHost,
                                          {.name = "here"}, "max-autotune")
                                 ->folder);
}

}  // namespace
}  // namespace warpsmith
