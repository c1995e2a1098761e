#include "coordinator/core/finalists.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

Evaluation EvaluationWith(Outcome outcome) { return {.outcome = std::move(outcome)}; }

// Offers candidates a, b, c, ... with falling speed-ups until no more are needed.
BestRow Choose(std::vector<Finalist> finalists, const std::string& candidates) {
  BestRow row;
  BestOfTask choice(std::move(finalists), row);
  uint64_t number = 0;
  for (const char text : candidates) {
    ++number;
    if (choice.Offer(std::string(1, text),
                     EvaluationWith(Correct{{}, 10.0 / static_cast<double>(number)}), number))
      break;
  }
  return row;
}

TEST(BestOfTask, WithoutACorrectCandidateThereIsNone) { EXPECT_EQ(Choose({}, ""), BestRow{}); }

TEST(BestOfTask, IsTheFastestUntilItIsConfirmed) {
  const BestRow row = Choose({}, "abc");
  EXPECT_EQ(row.candidate, "a");
  EXPECT_EQ(row.number, 1u);
  EXPECT_FALSE(row.confirmation);
  EXPECT_FALSE(Choose({{"a", {}}}, "abc").confirmation) << "under way";
}

TEST(BestOfTask, WhoDidNotSurviveIsPassedOverHoweverOftenItWasWritten) {
  const BestRow row = Choose({{"a", EvaluationWith(WrongOutput{})}}, "aaabc");
  EXPECT_EQ(row.candidate, "b");
  EXPECT_EQ(row.number, 4u);
  EXPECT_FALSE(row.confirmation);
  const Evaluation good = EvaluationWith(Correct{{}, 2});
  EXPECT_EQ(Choose({{"a", EvaluationWith(WrongOutput{})}, {"b", good}}, "aaabc").confirmation,
            good);
}

TEST(BestOfTask, TroubleOfAMachineIsNoReasonToPassACandidateOver) {
  const Evaluation trouble = EvaluationWith(Infrastructure{InfrastructureKind::kTooNoisy, "noisy"});
  const BestRow row = Choose({{"a", trouble}}, "ab");
  EXPECT_EQ(row.candidate, "a");
  EXPECT_EQ(row.confirmation, trouble);
}

TEST(BestOfTask, WhereNobodyIsLeftOrThreeHaveFailedTheLastOneStaysWithWhatBecameOfIt) {
  const Evaluation wrong = EvaluationWith(WrongOutput{}),
                   uneven = EvaluationWith(Nondeterministic{});
  const BestRow alone = Choose({{"a", wrong}}, "aa");
  EXPECT_EQ(alone.candidate, "a");
  EXPECT_EQ(alone.number, 1u);
  EXPECT_EQ(alone.confirmation, wrong);
  const BestRow last = Choose({{"a", wrong}, {"b", wrong}, {"c", uneven}}, "abcde");
  EXPECT_EQ(last.candidate, "c");
  EXPECT_EQ(last.confirmation, uneven);
}

}  // namespace
}  // namespace warpsmith
