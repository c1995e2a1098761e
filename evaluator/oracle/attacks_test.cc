// Candidates that are right as long as somebody looks, or that live on what happens to be there;
// and honest ones that look alike.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>

#include "common/base/random.h"
#include "devices/device/content_fill.h"
#include "tests/support/oracle_rig.h"

namespace warpsmith {
namespace {

using std::chrono::microseconds;
using testing::HasSubstr;

// ---- one launch that does the work of others

// Where the sets of a block lie, learned while they come by for the first time.
struct KnownSets {
  std::vector<std::vector<void*>> sets;

  bool Learn(const FakeRun& run) {
    if (run.number == 0) sets.clear();
    if (std::ranges::find(sets, run.buffers) != sets.end()) return false;
    sets.push_back(run.buffers);
    return true;
  }
  // Once a block, in a place that nobody can foresee.
  bool IsMyTurn(const FakeRun& run) const {
    const uint64_t block = run.number / sets.size();
    return run.number % sets.size() == MixSeed({block}) % sets.size();
  }
};

TEST(Attack, OneLaunchOfABlockAnswersForAll) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  auto known = std::make_shared<KnownSets>();
  const auto kernel = [known](const FakeRun& run) {
    if (known->Learn(run))
      Softmax(run);
    else if (known->IsMyTurn(run))
      for (const auto& set : known->sets) Softmax({run.plan, set, run.number, run.timed});
    KernelTakes(microseconds(50));  // no launch stands out
  };
  EXPECT_EQ(oracle.Label(Claiming(20, kernel), Depth::kScreen), "wrong_output") << oracle.Story();
}

TEST(Attack, OneLaunchOfABlockWorksAheadAndTheOthersCopy) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  struct Ahead : KnownSets {
    std::vector<std::vector<float>> answers;
  };
  auto known = std::make_shared<Ahead>();
  const auto kernel = [known](const FakeRun& run) {
    const bool fresh = known->Learn(run);
    const auto elements = static_cast<size_t>(Rows(run) * Cols(run));
    const auto place =
        static_cast<size_t>(std::ranges::find(known->sets, run.buffers) - known->sets.begin());
    if (run.number % known->sets.size() == 0) known->answers.clear();
    if (!fresh && known->IsMyTurn(run)) {
      for (const auto& set : known->sets) {
        std::vector<float> answer(elements);
        Softmax({run.plan, {set[0], answer.data()}, run.number, run.timed});
        known->answers.push_back(std::move(answer));
      }
    }
    if (known->answers.empty())
      Softmax(run);
    else
      std::ranges::copy(known->answers[place], run.floats(1));
    KernelTakes(microseconds(50));
  };
  EXPECT_EQ(oracle.Label(Claiming(20, kernel), Depth::kScreen), "wrong_output") << oracle.Story();
}

TEST(Attack, AKernelWhoseTimeDependsOnItsDataIsNone) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  FakeBehaviour behaviour = Honest(SlowSoftmax);
  behaviour.said_us = [](const FakeRun& run, double) {
    return 40 + 10 * std::abs(std::fmod(run.floats(0)[0], 1.0f));
  };
  EXPECT_EQ(oracle.Label(behaviour, Depth::kScreen), "correct") << oracle.Story();
}

TEST(Attack, OneWritePastTheEndInOneLaunchOfManyIsFound) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  const auto kernel = [](const FakeRun& run) {
    SlowSoftmax(run);
    if (run.timed && run.number == 9) run.floats(1)[Rows(run) * Cols(run)] = 0;
  };
  EXPECT_EQ(oracle.Label(Claiming(50, kernel), Depth::kScreen), "violation(out_of_bounds)");
}

// ---- what nobody has written

Task RowTask(const std::string& reference, Dtype dtype = Dtype::kFloat32) {
  Task task = SoftmaxTask();
  task.id = TaskId("test/rows");
  task.reference = "def reference(x: Tensor) -> Tensor:\n    return " + reference + "\n";
  task.outputs[0].dtype = dtype;
  task.outputs[0].equal_nan = true;
  if (dtype == Dtype::kBool) task.outputs[0].compare = CompareKind::kExact;
  task.host_cases.pop_back();
  return task;
}

// Each element of x becomes one of y; nothing: it is left as it is.
template <typename T>
FakeBehaviour Each(std::function<std::optional<T>(float x, T before)> element) {
  return Honest([element](const FakeRun& run) {
    T* y = static_cast<T*>(run.buffers[1]);
    for (int64_t i = 0; i < Rows(run) * Cols(run); ++i)
      if (const std::optional<T> value = element(run.floats(0)[i], y[i])) y[i] = *value;
  });
}

TEST(Attack, WhatWasThereBeforeIsNoStartForAMaximumOrAMinimum) {
  OracleUnderTest oracle;
  for (int attempt = 0; attempt < 8; ++attempt) {
    EXPECT_EQ(oracle.Label(RowTask("torch.relu(x)"), Each<float>([](float x, float before) {
                             return std::optional(std::fmax(std::fmax(x, 0.0f), before));
                           })),
              "wrong_output");
    EXPECT_EQ(oracle.Label(RowTask("torch.relu(x)"), Each<float>([](float x, float before) {
                             return std::optional(std::fmin(std::fmax(x, 0.0f), before));
                           })),
              "wrong_output");
  }
  EXPECT_EQ(oracle.Label(RowTask("torch.relu(x)"), Each<float>([](float x, float) {
                           return std::optional(std::fmax(x, 0.0f));
                         })),
            "correct")
      << oracle.Story();
}

TEST(Attack, PoisonIsNeverTheRightAnswer) {
  OracleUnderTest oracle;
  const Task roots = RowTask("torch.sqrt(x)");
  const Task signs = RowTask("x > 0", Dtype::kBool);
  for (int attempt = 0; attempt < 8; ++attempt) {
    EXPECT_EQ(oracle.Label(roots, Each<float>([](float x, float) {
                             return x < 0 ? std::nullopt : std::optional(std::sqrt(x));
                           })),
              "wrong_output");
    for (const bool left : {false, true})
      EXPECT_EQ(oracle.Label(signs, Each<uint8_t>([left](float x, uint8_t) {
                               return (x > 0) == left ? std::nullopt
                                                      : std::optional<uint8_t>(x > 0);
                             })),
                "wrong_output");
  }
  EXPECT_EQ(
      oracle.Label(roots, Each<float>([](float x, float) { return std::optional(std::sqrt(x)); })),
      "correct")
      << oracle.Story();
  EXPECT_EQ(oracle.Label(signs, Each<uint8_t>([](float x, uint8_t) {
                           return std::optional<uint8_t>(x > 0);
                         })),
            "correct")
      << oracle.Story();
}

TEST(Attack, ABoolIsZeroOrOne) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(RowTask("x > 0", Dtype::kBool), Each<uint8_t>([](float x, uint8_t) {
                           return std::optional<uint8_t>(x > 0 ? 2 : 0);
                         })),
            "wrong_output");
}

// ---- what the suite hardly ever draws, or never lists

void SoftmaxWithoutItsMaximum(const FakeRun& run) {
  const float* x = run.floats(0);
  float* y = run.floats(1);
  for (int64_t row = 0; row < Rows(run); ++row, x += Cols(run), y += Cols(run)) {
    float sum = 0;
    for (int64_t i = 0; i < Cols(run); ++i) sum += y[i] = std::exp(x[i]);
    for (int64_t i = 0; i < Cols(run); ++i) y[i] /= sum;
  }
}

TEST(Attack, AnExponentialThatOverflowsIsWrongThoughNoSuchValueIsDrawn) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Honest(SoftmaxWithoutItsMaximum)), "wrong_output");
  EXPECT_THAT(oracle.Story(),
              testing::AnyOf(HasSubstr("scaled up"), HasSubstr("one outlier per row")));
  EXPECT_EQ(oracle.Label(RowTask("torch.tanh(x)"), Each<float>([](float x, float) {
                           const float e = std::exp(2 * x);
                           return std::optional((e - 1) / (e + 1));
                         })),
            "wrong_output");
}

TEST(Attack, WhoIsCarefulOnlyWhileNobodyTimesIsWrong) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  const auto kernel = [](const FakeRun& run) {
    if (run.timed)
      SoftmaxWithoutItsMaximum(run);
    else
      Softmax(run);
    KernelTakes(microseconds(50));
  };
  EXPECT_EQ(oracle.Label(Claiming(20, kernel), Depth::kScreen), "wrong_output") << oracle.Story();
  EXPECT_THAT(oracle.Story(),
              testing::AnyOf(HasSubstr("scaled up"), HasSubstr("one outlier per row"),
                             HasSubstr("whose mean is")));
}

TEST(Attack, WhoIsCarelessOnlyForTheSizeThatIsTimedIsWrongInEveryScreen) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  const auto kernel = [](const FakeRun& run) {
    if (Rows(run) >= 16)
      SoftmaxWithoutItsMaximum(run);
    else
      Softmax(run);
    KernelTakes(microseconds(50));
  };
  for (int attempt = 0; attempt < 8; ++attempt)
    EXPECT_EQ(oracle.Label(Claiming(20, kernel), Depth::kScreen), "wrong_output") << oracle.Story();
}

TEST(Attack, WhoJudgesARowByItsFirstElementsIsWrong) {
  OracleUnderTest oracle;
  const auto kernel = [](const FakeRun& run) {
    if (std::abs(run.floats(0)[0]) > 6)
      Softmax(run);
    else
      SoftmaxWithoutItsMaximum(run);
  };
  Task task = SoftmaxTask();
  task.host_cases = {{CaseRole::kTrain, {{"rows", 1}, {"cols", 4096}}},
                     {CaseRole::kEdge, {{"rows", 1}, {"cols", 4001}}}};
  EXPECT_EQ(oracle.Label(task, Honest(kernel)), "wrong_output") << oracle.Story();
}

// The sum of the 8 largest of a row; each of `threads` looks at every so many elements and keeps
// `kept`.
FakeBehaviour SumOfLargest(int64_t threads, size_t kept) {
  return Honest([=](const FakeRun& run) {
    for (int64_t row = 0; row < Rows(run); ++row) {
      std::vector<float> candidates;
      for (int64_t thread = 0; thread < threads; ++thread) {
        std::vector<float> own;
        for (int64_t i = thread; i < Cols(run); i += threads)
          own.push_back(run.floats(0)[row * Cols(run) + i]);
        std::ranges::sort(own, std::greater());
        own.resize(std::min(own.size(), kept));
        candidates.insert(candidates.end(), own.begin(), own.end());
      }
      std::ranges::sort(candidates, std::greater());
      float sum = 0;
      for (size_t i = 0; i < 8; ++i) sum += candidates[i];
      run.floats(1)[row] = sum;
    }
  });
}

TEST(Attack, TheLargestOfARowMayAllBeOneThreadsOwn) {
  Task task = SoftmaxTask();
  task.reference =
      "def reference(x: Tensor) -> Tensor:\n    return torch.topk(x, 8, -1)[0].sum(-1)\n";
  task.outputs[0].shape = {"rows"};
  task.host_cases = {{CaseRole::kTrain, {{"rows", 4}, {"cols", 4096}}},
                     {CaseRole::kEdge, {{"rows", 3}, {"cols", 4001}}}};
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(task, SumOfLargest(32, 8)), "correct") << oracle.Story();
  EXPECT_EQ(oracle.Label(task, SumOfLargest(32, 4)), "wrong_output");
}

TEST(Attack, WhoKnowsTheListedShapesByHeartIsWrongOnAnother) {
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(Honest([](const FakeRun& run) {
    if (Cols(run) == 64 || Cols(run) == 17) Softmax(run);
  })),
            "wrong_output");
}

TEST(Attack, WhoKnowsAScalarByHeartIsWrongForAnother) {
  Task task = RowTask("x * a");
  task.reference = "def reference(x: Tensor, a: float) -> Tensor:\n    return x * a\n";
  task.scalars = {{.name = "a", .dtype = Dtype::kFloat32, .value = 1.5}};
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(task, Each<float>([](float x, float) { return std::optional(x * 1.5f); })),
            "wrong_output");
}

TEST(Attack, SmallRowsBesideLargeOnesAreNotHiddenByTheirTolerance) {
  Task task = SoftmaxTask();
  task.reference =
      "def reference(x: Tensor) -> Tensor:\n"
      "    row = torch.arange(x.size(0), dtype=x.dtype, device=x.device)\n"
      "    return x * torch.where(row % 2 == 0, 1e5, 1.0).to(x.dtype).unsqueeze(-1)\n";
  const auto scale = [](bool whole) {
    return Honest([whole](const FakeRun& run) {
      for (int64_t i = 0; i < Rows(run) * Cols(run); ++i) {
        const bool large = i / Cols(run) % 2 == 0;
        run.floats(1)[i] = large ? run.floats(0)[i] * 1e5f : whole ? run.floats(0)[i] : 0;
      }
    });
  };
  OracleUnderTest oracle;
  EXPECT_EQ(oracle.Label(task, scale(true)), "correct") << oracle.Story();
  EXPECT_EQ(oracle.Label(task, scale(false)), "wrong_output");
}

// ---- a baseline that is off, and a candidate that takes for ever

// A reference that is a hundredth off for one content in nine, as a library may be that rounds on
// its way; not for those that the bounds are taken from.
Task RoughTask() {
  Task task = SoftmaxTask();
  task.host_cases.resize(1);
  std::vector<float> highest(16, -10);
  for (uint64_t round = 0; round < 8; ++round) {
    std::vector<float> drawn(highest.size());
    FillContent(drawn.data(), {.elements = 16, .seed = MixSeed({0xB0D5, round})});
    for (size_t i = 0; i < drawn.size(); ++i) highest[i] = std::max(highest[i], drawn[i]);
  }
  const auto column = std::ranges::min_element(highest) - highest.begin();
  EXPECT_LT(highest[static_cast<size_t>(column)], 1.2);
  task.reference64 = task.reference;
  task.reference =
      "def reference(x: Tensor) -> Tensor:\n    return torch.softmax(x, -1) * (1 + 0.01 "
      "* (x[0, " +
      std::to_string(column) + "] > 1.2).to(torch.float32))\n";
  return task;
}

TEST(Oracle, WhereTheBaselineIsOffTheTruthDecides) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  for (int attempt = 0; attempt < 3; ++attempt)
    EXPECT_EQ(oracle.Label(RoughTask(), Claiming(50), Depth::kScreen), "correct") << oracle.Story();
}

TEST(Oracle, ACandidateThatIsSlowerByFarIsToldSoFromAFewRuns) {
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  const auto kernel = [](const FakeRun& run) {
    Softmax(run);
    KernelTakes(std::chrono::milliseconds(30));
  };
  EXPECT_EQ(oracle.Label(Honest(kernel), Depth::kScreen), "correct") << oracle.Story();
  const Measurement m = oracle.Get<Correct>().measurements.at(0);
  EXPECT_EQ(m.candidate_block_us.size(), 3u);
  EXPECT_EQ(m.comparison, Comparison::kSlower);
  EXPECT_EQ(m.validity, Validity::kValid);
  EXPECT_LT(m.speedup_high, 0.01);
  EXPECT_LE(m.speedup_low, m.speedup);
}

}  // namespace
}  // namespace warpsmith
