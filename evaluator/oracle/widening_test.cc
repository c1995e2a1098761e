// The arguments of a KernelBench problem are also verified beyond the range of its `get_inputs`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>

#include "tests/support/oracle_rig.h"

namespace warpsmith {
namespace {

Task ProblemOnRand(const std::string& expression) {
  Task task = SoftmaxTask();
  task.inputs[0].init = {.kind = InitKind::kUniform};
  task.reference = "def reference(x: Tensor) -> Tensor:\n    return " + expression + "\n";
  task.problem = KernelBenchProblem{.binding = R"({"arguments": {"x": "x"}})"};
  return task;
}

FakeBehaviour Pointwise(std::function<float(float)> function) {
  return Honest([function = std::move(function)](const FakeRun& run) {
    std::transform(run.floats(0), run.floats(0) + (Rows(run) * Cols(run)), run.floats(1), function);
  });
}

TEST(Widening, FindsEachOperationThatIsIdleOnTheProblemsOwnValues) {
  const Task task = ProblemOnRand("torch.clamp(torch.leaky_relu(x, 0.1) * 3, -2, 4)");
  const auto kernel = [](float slope, float low, float high) {
    return Pointwise([=](float x) { return std::clamp((x > 0 ? x : slope * x) * 3, low, high); });
  };
  OracleUnderTest oracle;
  for (const Depth depth : {Depth::kVerify, Depth::kScreen}) {
    EXPECT_EQ(oracle.Label(task, kernel(1, -2, 4), depth), "wrong_output");
    EXPECT_EQ(oracle.Label(task, kernel(0.1F, -INFINITY, 4), depth), "wrong_output");
    EXPECT_EQ(oracle.Label(task, kernel(0.1F, -2, INFINITY), depth), "wrong_output");
  }
  EXPECT_EQ(oracle.Label(task, kernel(0.1F, -2, 4)), "correct") << oracle.Story();
}

TEST(Widening, MakesAReluUsableAndTellsItFromALeakyOne) {
  const Task task = ProblemOnRand("torch.relu(x)");
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(task, Pointwise([](float x) { return std::max(x, 0.0F); })), "correct")
      << oracle.Story();
  EXPECT_EQ(oracle.Label(task, Pointwise([](float x) { return x; })), "wrong_output");
  EXPECT_EQ(oracle.Label(task, Pointwise([](float x) { return std::max(x, 0.01F * x); })),
            "wrong_output");
}

TEST(Widening, ARefusalAdvisesTheAuthorOfAProblem) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(ProblemOnRand("x.clone()"), Pointwise([](float x) { return x; })),
            "infrastructure(bad_task)");
  EXPECT_THAT(oracle.Story(), testing::HasSubstr("get_inputs()"));
}

TEST(Widening, KeepsTheRangeOfWeightsAndOfOtherTasks) {
  Task weight = ProblemOnRand("torch.abs(x) * 3"), suite = weight;
  weight.problem->binding = R"({"arguments": {}, "state": {"x": "x"}})";
  suite.problem.reset();
  OracleUnderTest oracle;
  for (const Task& task : {weight, suite})
    EXPECT_EQ(oracle.Label(task, Pointwise([](float x) { return 3 * x; })), "correct");
}

TEST(Widening, StaysWhereTheReferenceIsFinite) {
  const Task task = ProblemOnRand("torch.clamp(torch.sqrt(x), 0, 2)");
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(task, Pointwise([](float x) { return std::min(std::sqrt(x), 2.0F); })),
            "correct")
      << oracle.Story();
  EXPECT_EQ(oracle.Label(task, Pointwise([](float x) { return std::sqrt(x); })), "wrong_output");
}

TEST(Widening, DoesNotOverflowAPlainExponential) {
  const auto tanh = [](float x) { return std::expm1(12 * x) / (std::exp(12 * x) + 1); };
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(ProblemOnRand("torch.tanh(6 * x)"), Pointwise(tanh)), "correct")
      << oracle.Story();
}

TEST(Widening, AdmitsAnApproximationThatPassesOnTheProblemsOwnValues) {
  const auto gelu = [](float x) {
    const float v = std::min(0.125F * x - 0.125F, 0.0F);
    return 0.5F * v * (1 + std::tanh(0.7978846F * (v + (0.044715F * v * v * v))));
  };
  const Task task = ProblemOnRand("torch.gelu(torch.clamp_max(0.125 * x - 0.125, 0))");
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(task, Pointwise(gelu)), "correct") << oracle.Story();
}

// Rounding errors average out over positive terms, but not relative to a sum that cancels.
TEST(Widening, AdmitsASumOfRoundedTermsThatPassesOnTheProblemsOwnValues) {
  Task task = ProblemOnRand("torch.sum(x, -1)");
  task.outputs[0].shape = {"rows"};
  task.host_cases = {{CaseRole::kTrain, {{"rows", 16}, {"cols", 4096}}}};
  const FakeBehaviour tf32 = Honest([](const FakeRun& run) {
    for (int64_t row = 0; row < Rows(run); ++row) {
      double sum = 0;
      for (int64_t i = row * Cols(run); i < (row + 1) * Cols(run); ++i)
        sum +=
            std::bit_cast<float>((std::bit_cast<uint32_t>(run.floats(0)[i]) + 0x1000) & ~0x1fffU);
      run.floats(1)[row] = static_cast<float>(sum);
    }
  });
  OracleUnderTest oracle;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    oracle.Again(seed << 16);
    EXPECT_EQ(oracle.Label(task, tf32), "correct") << oracle.Story();
  }
}

}  // namespace
}  // namespace warpsmith
