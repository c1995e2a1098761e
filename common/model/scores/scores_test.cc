#include "common/model/scores/scores.h"

#include <gmock/gmock.h>

#include <bit>
#include <cmath>

namespace warpsmith {
namespace {

using ScoredProblems = std::vector<ProblemSamples>;

// A speed-up of 0 stands for a wrong sample.
ProblemSamples SamplesWith(const std::vector<double>& speedups) {
  ProblemSamples samples;
  for (const double speedup : speedups)
    samples.emplace_back().AddTurn(speedup > 0 ? "correct" : "wrong_output", speedup);
  return samples;
}

TEST(Scores, PassAtKEqualsTheShareOfSubsetsWithACorrectSample) {
  constexpr unsigned kSamples = 7;
  for (unsigned correct = 0; correct <= kSamples; ++correct) {
    std::vector<double> speedups(correct, 1);
    speedups.resize(kSamples);
    for (int k = 1; k <= int{kSamples}; ++k) {
      double subsets = 0, solved = 0;
      for (unsigned subset = 0; subset < 1U << kSamples; ++subset) {
        if (std::popcount(subset) != k) continue;
        ++subsets;
        solved += subset % (1U << correct) != 0 ? 1 : 0;
      }
      EXPECT_NEAR(PassAtK(ScoredProblems{SamplesWith(speedups)}, static_cast<size_t>(k))->value,
                  solved / subsets, 1e-12);
    }
  }
}

TEST(Scores, EachProblemWithASampleWeighsTheSame) {
  const std::vector problems{SamplesWith({2, 1, 0, 0}), SamplesWith({0}), SamplesWith({})};
  EXPECT_DOUBLE_EQ(PassAtK(problems, 1)->value, 0.25);
  EXPECT_DOUBLE_EQ(PassAtK(problems, 4)->value, 0.5);
  EXPECT_DOUBLE_EQ(FastP(problems, 1)->value, 0.125);
  EXPECT_DOUBLE_EQ(FastP(problems, 2)->value, 0);
  EXPECT_THAT(ReportedKs(problems), testing::ElementsAre(1, 2, 4));
  EXPECT_FALSE(PassAtK(ScoredProblems{SamplesWith({})}, 1));
}

// Newcombe (1998), table I, gives the Wilson intervals of 81 of 263 and of 0 of 20.
TEST(Scores, RatesHaveWilsonIntervals) {
  std::vector problems(81, SamplesWith({1}));
  problems.resize(263, SamplesWith({0}));
  EXPECT_NEAR(PassAtK(problems, 1)->low, 0.2553, 1e-4);
  EXPECT_NEAR(PassAtK(problems, 1)->high, 0.3662, 1e-4);
  EXPECT_NEAR(PassAtK(std::vector(20, SamplesWith({0})), 1)->high, 0.1611, 1e-4);
}

TEST(Scores, RepeatedSamplesDoNotNarrowTheGeometricMeansInterval) {
  const auto once = *GeometricMeanSpeedup(
      ScoredProblems{SamplesWith({1, 0}), SamplesWith({2}), SamplesWith({4}), SamplesWith({0})});
  EXPECT_DOUBLE_EQ(once.value, 2);
  EXPECT_NEAR(std::log2(once.high), 1 + 4.303 / std::sqrt(3), 1e-9);
  const auto twice = *GeometricMeanSpeedup(
      ScoredProblems{SamplesWith({1, 1}), SamplesWith({2, 2}), SamplesWith({4, 4})});
  EXPECT_NEAR(twice.high, once.high, 1e-9);
  EXPECT_EQ(GeometricMeanSpeedup(ScoredProblems{SamplesWith({1, 4})})->low, 0);
  EXPECT_FALSE(GeometricMeanSpeedup(ScoredProblems{SamplesWith({0})}));
}

TEST(Scores, AnEpisodeCountsAsItsBestTurn) {
  const auto point = [](uint32_t episode, const char* outcome, double speedup = 0) {
    return EvaluationPoint{
        .task = TaskId("s/a"), .outcome = outcome, .speedup = speedup, .episode = episode};
  };
  const auto problems =
      SamplesOfRun(std::vector{point(0, "correct", 3), point(0, "correct", 2), point(0, "rejected"),
                               point(1, "compile_error"), point(2, "infrastructure")});
  ASSERT_EQ(problems.size(), 1U);
  ASSERT_EQ(problems[0].size(), 2U);
  EXPECT_EQ(problems[0][0].speedup, 3);
  EXPECT_DOUBLE_EQ(CompiledRate(problems)->value, 0.5);
}

// python/tests/test_scores.py expects the same figures of these points.
TEST(Scores, AgreeWithThePythonClient) {
  const auto point = [](const char* task, uint32_t episode, const char* outcome, double speedup) {
    EvaluationPoint made;
    made.task = TaskId(task);
    made.episode = episode;
    made.outcome = outcome;
    made.speedup = speedup;
    return made;
  };
  const auto problems = SamplesOfRun(std::vector{
      point("a", 0, "rejected", 0), point("a", 0, "correct", 8), point("a", 1, "rejected", 0),
      point("a", 2, "wrong_output", 0), point("a", 3, "infrastructure", 0),
      point("b", 0, "correct", 0.5), point("b", 1, "correct", 2)});
  EXPECT_DOUBLE_EQ(FastP(problems, 1).value().value, (1.0 / 3 + 0.5) / 2);
  EXPECT_DOUBLE_EQ(PassAtK(problems, 2).value().value, (2.0 / 3 + 1) / 2);
  EXPECT_DOUBLE_EQ(PassAtK(problems, 3).value().value, 1);
}

}  // namespace
}  // namespace warpsmith
