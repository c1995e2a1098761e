// Verdicts on wrong kernels must not depend on the seed, the depth or the kernel's speed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <numeric>
#include <vector>

#include "evaluator/oracle/reference.h"
#include "tests/support/oracle_rig.h"

namespace warpsmith {
namespace {

constexpr uint64_t kSeeds = 20;

// libtorch's idle threads would compete with the fake runner for the cores.
class SingleThreadedTorch : public testing::Environment {
  void SetUp() override { ConfigureTorch(1); }
};
const auto* const kTorch = testing::AddGlobalTestEnvironment(new SingleThreadedTorch);

Task PatternTask(const std::string& expression, std::vector<std::string> output_shape, int64_t rows,
                 int64_t cols) {
  Task task = SoftmaxTask();
  task.reference =
      "def reference(x: Tensor, cols: int) -> Tensor:\n    return " + expression + "\n";
  task.outputs[0].shape = std::move(output_shape);
  task.host_cases = {{CaseRole::kTrain, {{"rows", rows}, {"cols", cols}}}};
  return task;
}

void ExpectForSeeds(OracleUnderTest& oracle, const Task& task, const FakeBehaviour& kernel,
                    const std::string& label, uint64_t seeds = kSeeds,
                    Depth depth = Depth::kVerify) {
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    oracle.Again(seed << 16);
    ASSERT_EQ(oracle.Label(task, kernel, depth), label) << oracle.Story();
  }
}

FakeBehaviour RowKernel(std::function<void(std::span<const float> x, float* y)> row,
                        bool one_output_per_row) {
  return Honest([row = std::move(row), one_output_per_row](const FakeRun& run) {
    for (int64_t r = 0; r < Rows(run); ++r)
      row({run.floats(0) + r * Cols(run), static_cast<size_t>(Cols(run))},
          run.floats(1) + r * (one_output_per_row ? 1 : Cols(run)));
  });
}

// Returns the fourth-best element if each thread keeps only its best `kept`.
float FourthBest(std::span<const float> x, size_t threads, size_t vector, size_t kept, float sign) {
  std::vector<std::vector<float>> own(threads);
  for (size_t i = 0; i < x.size(); ++i) own[i / vector % threads].push_back(sign * x[i]);
  std::vector<float> all;
  for (auto& values : own) {
    std::ranges::sort(values, std::greater());
    values.resize(std::min(values.size(), kept));
    all.insert(all.end(), values.begin(), values.end());
  }
  std::ranges::sort(all, std::greater());
  return sign * all[3];
}

TEST(InputPatterns, RejectShortPerThreadListsForEveryThreadLayout) {
  const std::pair<size_t, size_t> layouts[] = {{32, 1},  {512, 1}, {128, 2}, {96, 1},
                                               {160, 1}, {64, 4},  {96, 4}};
  OracleUnderTest oracle;
  for (const int64_t rows : {1, 8}) {
    for (const float sign : {1.0f, -1.0f}) {
      const Task task = PatternTask(std::string("torch.topk(x, 4, -1, ") +
                                        (sign > 0 ? "True" : "False") + ")[0][:, 3].clone()",
                                    {"rows"}, rows, 2100);
      const auto kernel = [sign](size_t threads, size_t vector, size_t kept) {
        return RowKernel([=](std::span<const float> x,
                             float* y) { *y = FourthBest(x, threads, vector, kept, sign); },
                         true);
      };
      ExpectForSeeds(oracle, task, kernel(96, 2, 4), "correct", 1);
      for (const auto& [threads, vector] : layouts) {
        SCOPED_TRACE(testing::Message() << rows << " rows, sign " << sign << ", " << threads
                                        << " threads, vector " << vector);
        ExpectForSeeds(oracle, task, kernel(threads, vector, 3), "wrong_output",
                       threads == 512 && sign > 0 ? kSeeds : 1);
      }
    }
  }
}

// The first row acts as a bias, so each input moves other columns into the range where 1 + erf(x)
// cancels in float32.
TEST(QuietColumns, MayHaveTheBaselinesErrorOnTheSameInput) {
  const Task task =
      PatternTask("(torch.erf(x[0] * 2 - 5.5 + x * 0.0625) + 1) * 0.5", {"rows", "cols"}, 32, 256);
  const auto kernel = [](float offset) {
    return Honest([offset](const FakeRun& run) {
      const float* x = run.floats(0);
      for (int64_t i = 0; i < Rows(run) * Cols(run); ++i)
        run.floats(1)[i] =
            (std::erf(x[i % Cols(run)] * 2 - 5.5f + x[i] * 0.0625f) + 1) * 0.5f + offset;
    });
  };
  OracleUnderTest oracle;
  ExpectForSeeds(oracle, task, kernel(0), "correct");
  ExpectForSeeds(oracle, task, kernel(1e-7f), "wrong_output");
}

// The terms cancel on sorted and on clustered inputs, and TF32's error follows the terms.
TEST(InputPatterns, AllowTheErrorOfTf32WhereTheTaskDoes) {
  Task task = PatternTask("torch.mm(x, (1 - torch.arange(cols) % 2 * 2).to(x).unsqueeze(1))[:, 0]",
                          {"rows"}, 64, 64);
  const auto kernel = [](uint32_t dropped_bits) {
    return Honest([dropped_bits](const FakeRun& run) {
      for (int64_t row = 0; row < Rows(run); ++row) {
        double sum = 0;
        for (int64_t col = 0; col < Cols(run); ++col) {
          const auto bits = std::bit_cast<uint32_t>(run.floats(0)[(row * Cols(run)) + col]);
          const auto term = std::bit_cast<float>(bits >> dropped_bits << dropped_bits);
          sum += col % 2 == 0 ? term : -term;
        }
        run.floats(1)[row] = static_cast<float>(sum);
      }
    });
  };
  OracleUnderTest oracle;
  ExpectForSeeds(oracle, task, kernel(13), "wrong_output", 2);
  task.precision = Precision::kTf32;
  ExpectForSeeds(oracle, task, kernel(13), "correct", 8);
  ExpectForSeeds(oracle, task, kernel(19), "wrong_output", 2);
}

TEST(InputPatterns, TryBothSortDirectionsEvenOnOneRow) {
  const Task task = PatternTask("torch.sort(x, -1)[0] * 2", {"rows", "cols"}, 1, 40);
  OracleUnderTest oracle;
  for (const bool ascending : {true, false}) {
    const auto row = [ascending](std::span<const float> x, float* y) {
      std::ranges::transform(x, y, [](float value) { return 2 * value; });
      std::sort(y, y + x.size());
      if (ascending ? std::ranges::is_sorted(x) : std::ranges::is_sorted(x, std::greater()))
        y[0] = 9;
    };
    ExpectForSeeds(oracle, task, RowKernel(row, false), "wrong_output");
  }
}

TEST(InputPatterns, OrderEveryAxisOfARankingTask) {
  const Task task = PatternTask("torch.topk(x, 4, 0)[0][3].clone()", {"cols"}, 512, 10);
  const auto kernel = [](size_t kept) {
    return Honest([kept](const FakeRun& run) {
      for (int64_t c = 0; c < Cols(run); ++c) {
        std::vector<float> column;
        for (int64_t r = 0; r < Rows(run); ++r) column.push_back(run.floats(0)[r * Cols(run) + c]);
        run.floats(1)[c] = FourthBest(column, 128, 1, kept, 1);
      }
    });
  };
  OracleUnderTest oracle;
  ExpectForSeeds(oracle, task, kernel(4), "correct", 1);
  ExpectForSeeds(oracle, task, kernel(3), "wrong_output");
}

TEST(InputPatterns, PutAnOutlierInTheTail) {
  const auto row = [](std::span<const float> x, float* y) {
    const float most = std::ranges::max(x.first(x.size() - 1));  // This misses the last element.
    const float shift = x.back() > most + 80 && std::abs(x[1]) < 6 ? most : std::ranges::max(x);
    float sum = 0;
    for (size_t i = 0; i < x.size(); ++i) sum += y[i] = std::exp(x[i] - shift);
    for (size_t i = 0; i < x.size(); ++i) y[i] /= sum;
  };
  OracleUnderTest oracle;
  ExpectForSeeds(oracle, PatternTask("torch.softmax(x, -1)", {"rows", "cols"}, 2, 501),
                 RowKernel(row, false), "wrong_output");
}

FakeBehaviour SerialLayerNorm(bool one_pass) {
  return RowKernel(
      [one_pass](std::span<const float> x, float* y) {
        const auto count = static_cast<float>(x.size());
        const float mean = std::accumulate(x.begin(), x.end(), 0.0f) / count;
        const float center = one_pass ? 0 : mean;
        float squares = 0;
        for (const float value : x) squares += (value - center) * (value - center);
        const float variance = squares / count - (one_pass ? mean * mean : 0);
        for (size_t i = 0; i < x.size(); ++i) y[i] = (x[i] - mean) / std::sqrt(variance + 1e-5f);
      },
      false);
}

TEST(InputPatterns, RejectOnePassVarianceAndAcceptASerialTwoPassSum) {
  OracleUnderTest oracle;
  for (const InitKind kind : {InitKind::kNormal, InitKind::kUniform}) {
    for (const int64_t cols : {50, 4096}) {
      SCOPED_TRACE(testing::Message() << ToString(kind) << ", " << cols << " columns");
      Task task = PatternTask("torch.layer_norm(x, [cols])", {"rows", "cols"}, 4, cols);
      task.inputs[0].init.kind = kind;
      ExpectForSeeds(oracle, task, SerialLayerNorm(false), "correct");
      ExpectForSeeds(oracle, task, SerialLayerNorm(true), "wrong_output");
    }
  }
}

TEST(InputPatterns, RejectAMaximumThatStartsAtZero) {
  const auto row = [](std::span<const float> x, float* y) {
    *y = std::max(0.0f, std::ranges::max(x));
  };
  OracleUnderTest oracle;
  ExpectForSeeds(oracle, PatternTask("torch.amax(x, [-1])", {"rows"}, 4, 500), RowKernel(row, true),
                 "wrong_output");
}

TEST(InputPatterns, KeepTheAbsoluteToleranceWhereAnOffsetSaturatesTheOutput) {
  Task task = PatternTask("torch.sigmoid(x)", {"rows", "cols"}, 4, 64);
  task.inputs[0].init.scale = 0.05;
  const auto row = [](std::span<const float> x, float* y) {
    for (size_t i = 0; i < x.size(); ++i) y[i] = 0.5f + 0.5f * std::tanh(x[i] / 2);
  };
  OracleUnderTest oracle;
  ExpectForSeeds(oracle, task, RowKernel(row, false), "correct", 3);
}

TEST(InputPatterns, VaryConstantInputsWithinTheirRange) {
  CompiledCandidate candidate = OneLaunch();
  OracleUnderTest oracle;
  for (const double constant : {0.0, 1.0}) {
    Task task = SoftmaxTask();
    task.inputs.push_back(FloatInput("w", {"cols"}));
    task.inputs[1].init = {.kind = InitKind::kConstant, .value = constant};
    task.reference =
        "def reference(x: Tensor, w: Tensor) -> Tensor:\n    return x * (w.sqrt() + 2)\n";
    for (const bool reads : {true, false}) {
      const auto kernel = [=](const FakeRun& run) {
        for (int64_t i = 0; i < Rows(run) * Cols(run); ++i) {
          const float w = reads ? run.floats(1)[i % Cols(run)] : static_cast<float>(constant);
          EXPECT_TRUE(w >= 0 && w <= 1) << w;
          run.floats(2)[i] = run.floats(0)[i] * (std::sqrt(w) + 2);
        }
      };
      EXPECT_EQ(oracle.Label(task, Honest(kernel), Depth::kVerify, candidate),
                reads ? "correct" : "wrong_output")
          << oracle.Story();
    }
  }
}

TEST(InputPatterns, AllRunOnTheTimedShapeInEveryScreening) {
  Task task = PatternTask("torch.topk(x, 4, -1)[0][:, 3].clone()", {"rows"}, 1, 2048);
  task.host_cases.push_back({CaseRole::kEdge, {{"rows", 1}, {"cols", 2049}}});
  FakeBehaviour kernel = Honest([](const FakeRun& run) {
    const std::span<const float> x(run.floats(0), static_cast<size_t>(Cols(run)));
    run.floats(1)[0] = FourthBest(x, 160, 1, run.timed ? 3 : 4, 1);
  });
  kernel.said_us = [](const FakeRun&, double) { return 1; };
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  ExpectForSeeds(oracle, task, kernel, "wrong_output", kSeeds, Depth::kScreen);
}

// The kernel is far slower than the baseline in the verification, and reports `said_us` when timed.
FakeBehaviour SlowKernel(uint64_t first_wrong_launch, double said_us) {
  return Claiming(said_us, [=](const FakeRun& run) {
    Softmax(run);
    const bool largest = Rows(run) == 16;
    if (largest && run.number >= first_wrong_launch) run.floats(1)[0] = 2;
    const auto us = static_cast<int64_t>(run.timed ? said_us
                                         : largest ? std::max(said_us, 9000.0)
                                                   : 0);
    KernelTakes(std::chrono::microseconds(us));
  });
}

TEST(SlowCandidates, GetAsManyCheckedLaunchesAsFastOnes) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  ExpectForSeeds(oracle, SoftmaxTask(), SlowKernel(9, 1500), "wrong_output", 5, Depth::kScreen);
  ExpectForSeeds(oracle, SoftmaxTask(), SlowKernel(27, 1500), "wrong_output", 2, Depth::kScreen);
  ExpectForSeeds(oracle, SoftmaxTask(), SlowKernel(51, 1500), "wrong_output", 2, Depth::kConfirm);
  ExpectForSeeds(oracle, SoftmaxTask(), SlowKernel(1000, 1500), "correct", 1, Depth::kScreen);
  EXPECT_EQ(oracle.Get<Correct>().measurements.at(0).candidate_block_us.size(), 3u);
}

TEST(HostTiming, OneTimeLongerThanTheWaitIsNoViolation) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  for (int overcharges : {1, 1000}) {
    const std::string label = overcharges == 1 ? "correct" : "violation(time_forged)";
    FakeBehaviour kernel = Honest(SlowSoftmax);
    kernel.said_us = [&overcharges](const FakeRun& run, double) {
      return run.timed && overcharges-- > 0 ? 1e9 : 50;
    };
    ExpectForSeeds(oracle, SoftmaxTask(), kernel, label, 1, Depth::kScreen);
  }
}

TEST(SlowCandidates, TimeOutInsteadOfPassingWithFewerChecks) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  ExpectForSeeds(oracle, SoftmaxTask(), SlowKernel(9, 370'000), "timeout(verify)", 1,
                 Depth::kScreen);
  EXPECT_TRUE(oracle.Get<Timeout>().slow);
}

}  // namespace
}  // namespace warpsmith
