#include "evaluator/shell/suspension_retry.h"

#include <gmock/gmock.h>

#include <cstdint>
#include <string>
#include <vector>

namespace warpsmith {
namespace {

struct SuspendedEvaluations : testing::Test {
  // The first `suspensions` evaluations are suspended and end with `disturbed`.
  std::string Label(const Outcome& disturbed, int suspensions, bool stops = false) {
    seeds.clear();
    Duration suspended{};
    SuspensionRetry retry(
        [&](const EvaluationOrder& order, const SuspensionRetry::Done& done) {
          seeds.push_back(order.seed);
          const bool suspends = std::ssize(seeds) <= suspensions;
          if (suspends) suspended += kShortestSuspension;
          done({.outcome = suspends ? disturbed : Outcome(LaunchError{}), .seed = 7});
        },
        [&] { return suspended; });
    if (stops) retry.Stop();
    std::string label;
    retry.Submit({}, [&](const Evaluation& record) { label += OutcomeLabel(record.outcome); });
    return label;
  }

  std::vector<uint64_t> seeds;
};

TEST_F(SuspendedEvaluations, AreRepeatedWithTheSameSeed) {
  for (const Outcome& disturbed : std::vector<Outcome>{
           Timeout{}, ResourceError{}, Rejected{"too slow", RejectionKind::kNeedsGpu},
           DeviceFault{}, Violation{ViolationKind::kUneven, ""}, Infrastructure{}, Correct{}}) {
    EXPECT_EQ(Label(disturbed, 2), OutcomeLabel(LaunchError{}));
    EXPECT_THAT(seeds, testing::ElementsAre(0, 7, 7));
  }
}

TEST_F(SuspendedEvaluations, KeepAFailureThatNoClockCauses) {
  for (const Outcome& found : std::vector<Outcome>{WrongOutput{}, Nondeterministic{},
                                                   Violation{ViolationKind::kOutOfBounds, ""}})
    EXPECT_EQ(Label(found, 1), OutcomeLabel(found));
}

TEST_F(SuspendedEvaluations, NeverBlameTheCandidateIfTheyCannotBeRepeated) {
  EXPECT_EQ(Label(Timeout{}, kMaxSuspendedEvaluations), "infrastructure(too_noisy)");
  EXPECT_EQ(Label(Timeout{}, 1, /*stops=*/true), "infrastructure(too_noisy)");
  EXPECT_EQ(Label(Correct{}, kMaxSuspendedEvaluations), "correct");
}

}  // namespace
}  // namespace warpsmith
