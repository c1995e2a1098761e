#include "coordinator/core/improvements.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

// Evaluation i has the source "i".
std::vector<Improvement> ImprovementsUpTo(double best, const std::vector<double>& speedups,
                                          const std::vector<Finalist>& finalists = {}) {
  BestRow row{.evaluation = {.outcome = Correct{.speedup = best}}, .confirmation = Evaluation{}};
  AddImprovements(
      speedups, finalists, [](size_t i) { return std::to_string(i); }, row);
  return row.improvements;
}

TEST(Improvements, AreTheRecordsWithTheirConfirmations) {
  const Correct timed{.measurements = {{.baseline = "eager", .candidate_us = 1}}, .speedup = 0.9};
  EXPECT_THAT(ImprovementsUpTo(3, {0, 1, 9, 0.5, 2, 2, 3},
                               {{"1", Evaluation{.outcome = timed}},
                                {"4", Evaluation{.outcome = WrongOutput{}}}}),
              testing::ElementsAre(Improvement{2, 1, 0.9, 1, ""}, Improvement{5, 2, 0, 0, ""},
                                   Improvement{7, 3, 0, 0, "6"}));
}

TEST(Improvements, KeepTheEndsAndTheLargestSteps) {
  std::vector<double> speedups = {1};
  for (int i = 1; i < 100; ++i) speedups.push_back(speedups.back() * (i == 50 ? 2 : 1.001));
  const auto steps = ImprovementsUpTo(speedups.back(), speedups);
  ASSERT_EQ(steps.size(), kMaxImprovements);
  for (const uint64_t number : {1U, 51U, 100U})
    EXPECT_THAT(steps, testing::Contains(testing::Field(&Improvement::evaluations, number)));
}

TEST(Improvements, WaitForTheConfirmationOfTheBest) {
  BestRow row{.evaluation = {.outcome = Correct{.speedup = 1}}};
  AddImprovements(
      std::vector{1.0}, {}, [](size_t) { return "source"; }, row);
  EXPECT_THAT(row.improvements, testing::IsEmpty());
}

}  // namespace
}  // namespace warpsmith
