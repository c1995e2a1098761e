// The same seed, the same verdict: in another oracle, which knows nothing of the first.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <utility>

#include "tests/support/oracle_rig.h"

namespace warpsmith {
namespace {

using testing::Contains;

// Leaves out the last row where the number of rows is odd, but for the one that is listed.
void MissesOddRows(const FakeRun& run) {
  Softmax(run);
  const int64_t rows = Rows(run);
  if (rows % 2 == 1 && rows != 3) run.floats(1)[rows * Cols(run) - 1] = 0;
}

TEST(Replay, AKernelThatIsWrongForSomeSeedsIsWrongAgainForThese) {
  std::map<uint64_t, std::string> verdicts;
  std::map<std::string, int> seen;
  OracleUnderTest first;
  Random seeds(1);
  for (int i = 0; i < 200 && seen.size() < 2; ++i) {
    first.Again(seeds.Bits64());
    const std::string label = first.Label(Honest(MissesOddRows));
    verdicts[first.seed()] = first.Story();
    ++seen[label];
  }
  ASSERT_THAT(seen, testing::SizeIs(2)) << "it is right now and then";
  OracleUnderTest second;
  for (const auto& [seed, story] : verdicts) {
    second.Again(seed);
    second.Label(Honest(MissesOddRows));
    EXPECT_EQ(second.Story(), story);
  }
}

TEST(Replay, AFailureSaysWhatItWasFoundOn) {
  Task task = SoftmaxTask();
  task.scalars = {{.name = "a", .dtype = Dtype::kFloat32, .value = 1.5}};
  task.reference = "def reference(x: Tensor, a: float) -> Tensor:\n    return x * a\n";
  OracleUnderTest oracle;
  const auto by_heart = Honest([](const FakeRun& run) {
    for (int64_t i = 0; i < Rows(run) * Cols(run); ++i) run.floats(1)[i] = run.floats(0)[i] * 1.5F;
  });
  EXPECT_EQ(oracle.Label(task, by_heart), "wrong_output");
  const auto trial = oracle.reply().failed_on;
  ASSERT_TRUE(trial);
  EXPECT_THAT(trial->scalars, Contains(testing::Pair("a", 1.5 * 0.75)));
  EXPECT_EQ(trial->judged_case.dims, oracle.Get<WrongOutput>().report.failed_case.dims);
  EXPECT_THAT(task.host_cases, testing::Not(Contains(trial->judged_case)));
  EXPECT_GT(oracle.reply().verified, 2u) << "the listed cases were right";
  EXPECT_EQ(oracle.Label(Honest(Softmax)), "correct");
  EXPECT_FALSE(oracle.reply().failed_on);
}

// So that one case can be judged again without the others, also one that no suite lists.
TEST(Replay, ACaseAloneIsJudgedOnWhatItWasAmongOthers) {
  using Shape = std::vector<int64_t>;
  auto contents = std::make_shared<std::map<Shape, std::vector<std::string>>>();
  const auto note = Honest([contents](const FakeRun& run) {
    Softmax(run);
    // The bytes are compared, because some inputs have NaNs.
    const auto* x = reinterpret_cast<const char*>(run.floats(0));
    (*contents)[run.plan.buffers[0].shape].emplace_back(x,
                                                        x + sizeof(float) * Rows(run) * Cols(run));
  });
  OracleUnderTest whole;
  ASSERT_EQ(whole.Label(note), "correct");
  const auto among_others = std::exchange(*contents, {});
  Task task = SoftmaxTask();
  ASSERT_GT(among_others.size(), task.host_cases.size() - 1) << "a case without rows is not run";
  for (const auto& [shape, drawn] : among_others) {
    task.host_cases = {{CaseRole::kEdge, {{"rows", shape[0]}, {"cols", shape[1]}}}};
    OracleUnderTest alone;
    alone.Again(whole.seed());
    ASSERT_EQ(alone.Label(task, note), "correct");
    auto again = std::exchange(*contents, {})[shape];
    ASSERT_GE(again.size(), drawn.size());
    again.resize(drawn.size());  // the largest edge case is tried on arranged content too
    EXPECT_EQ(again, drawn);
  }
}

// A timing draws much, and the next one may end before it comes to the content that matters. What
// it found on content as the task draws it, and on arranged content, is as good as gone otherwise.
class WhatATimingFound : public testing::TestWithParam<bool> {};
INSTANTIATE_TEST_SUITE_P(Contents, WhatATimingFound, testing::Bool(), [](const auto& arranged) {
  return arranged.param ? "Arranged" : "AsDrawn";
});

TEST_P(WhatATimingFound, IsFoundAgainWithoutOne) {
  const auto rare = [](const FakeRun& run) {
    SlowSoftmax(run);
    const float* x = run.floats(0);
    const bool equal_rows = Rows(run) > 1 && std::equal(x, x + Cols(run), x + Cols(run));
    if (run.timed && run.number > 10 && (equal_rows || !GetParam())) run.floats(1)[0] = 0;
  };
  OracleUnderTest oracle;
  oracle.device().time_us = 100;
  std::optional<Trial> trial;
  for (int i = 0; i < 100 && (!trial || trial->arrangement.empty() == GetParam()); ++i) {
    oracle.Label(Claiming(100, rare), Depth::kScreen);
    trial = oracle.reply().failed_on;
  }
  ASSERT_TRUE(trial) << oracle.Story();
  ASSERT_NE(trial->arrangement.empty(), GetParam());
  ASSERT_NE(trial->content, 0u);
  // The same as a fact about the content, not about the run.
  auto contents = std::make_shared<std::vector<std::vector<float>>>();
  const auto content = [](const FakeRun& run) {
    return std::vector<float>(run.floats(0), run.floats(0) + Rows(run) * Cols(run));
  };
  const auto note = Honest([contents, content](const FakeRun& run) {
    Softmax(run);
    if (Rows(run) == 16) contents->push_back(content(run));
  });
  OracleUnderTest other;
  other.Again(oracle.seed());
  EXPECT_EQ(other.Label(note), "correct");
  const size_t before = contents->size();
  other.Again(oracle.seed(), trial);
  EXPECT_EQ(other.Label(note), "correct");
  ASSERT_EQ(contents->size(), 2 * before + (GetParam() ? 1 : 2)) << "more runs, on that content";
  const auto wrong_there = Honest([content, found = contents->back()](const FakeRun& run) {
    Softmax(run);
    if (content(run) == found) run.floats(1)[0] = 0;
  });
  EXPECT_EQ(other.Label(wrong_there), "wrong_output");
  EXPECT_EQ(other.reply().failed_on, trial);
  other.Again(oracle.seed());
  EXPECT_EQ(other.Label(wrong_there), "correct") << "nothing else draws it";
}

}  // namespace
}  // namespace warpsmith
