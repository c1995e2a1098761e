#include "tools/warpsmith/evaluation/explain.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "common/client/json.h"
#include "tools/warpsmith/evaluation/record.h"
#include "tools/warpsmith/evaluation/replay.h"

namespace warpsmith {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

const Case kTrain = {CaseRole::kTrain, {{"rows", 64}, {"cols", 512}}};

JudgedCandidate CandidateWith(Outcome outcome) {
  JudgedCandidate judged{.candidate = "__global__ void k() {}"};
  judged.task.id = TaskId("starter/softmax_rows");
  judged.task.reference = "def reference(x: Tensor) -> Tensor:\n    return x\n";
  judged.task.host_cases = {kTrain};
  Evaluation& e = judged.evaluation;
  e.task = judged.task.id;
  e.outcome = std::move(outcome);
  e.device = {.name = "a CPU", .driver = "none", .toolkit = "g++ 12", .evaluator = "0.2.0+abc"};
  e.depth = Depth::kMeasure;
  e.stages = {{Stage::kCompile, 50}, {Stage::kAdmit, 3}, {Stage::kLoad, 9}, {Stage::kVerify, 20}};
  e.seed = 4711;
  e.verified = 12;
  return judged;
}

Measurement MeasuredAt(double speedup, Comparison comparison = Comparison::kFaster) {
  return {.timed_case = kTrain,
          .candidate_us = 10,
          .baseline_us = 10 * speedup,
          .speedup = speedup,
          .speedup_low = speedup - 0.01,
          .speedup_high = speedup + 0.01,
          .comparison = comparison,
          .floor_us = 4,
          .candidate_block_us = std::vector<double>(8, 10),
          .baseline_block_us = std::vector<double>(8, 10 * speedup)};
}

TEST(Explain, AWrongOutputSaysWhereItWasFoundAndWhatWasRightBefore) {
  auto judged = CandidateWith(WrongOutput{{.output = "y", .reason = "value"}});
  judged.evaluation.failed_on = {.judged_case = {CaseRole::kEdge, {{"rows", 5}, {"cols", 19}}},
                                 .scalars = {{"eps", 0.5}},
                                 .arrangement = "next to nothing"};
  const std::string text = Explain(judged);
  EXPECT_THAT(
      text, HasSubstr("it failed on: edge cols=19 rows=5 eps=0.5, inputs scaled down to near zero "
                      "(a case that no suite lists)"));
  EXPECT_THAT(text, HasSubstr("correct on 12 input sets, then it ended here: wrong_output"));
  EXPECT_THAT(text, HasSubstr("tolerance"));
  EXPECT_THAT(text, HasSubstr("seed: 4711"));
}

TEST(Explain, EveryOutcomeHasItsReasonOnOneScreen) {
  const std::vector<Outcome> outcomes = {Rejected{"host code"},
                                         CompileError{"line 1"},
                                         ResourceError{"temps"},
                                         LaunchError{"code"},
                                         WrongOutput{},
                                         Nondeterministic{"y"},
                                         Timeout{Stage::kVerify},
                                         DeviceFault{"fault"},
                                         Violation{ViolationKind::kUneven, "run 2"},
                                         Correct{},
                                         Infrastructure{},
                                         Unrecognized{}};
  ASSERT_EQ(outcomes.size(), std::variant_size_v<Outcome>);
  for (const Outcome& outcome : outcomes) {
    auto judged = CandidateWith(outcome);
    judged.evaluation.log = std::string(500, '\n') + "the end";
    const std::string text = Explain(judged);
    EXPECT_THAT(text, HasSubstr("\nwhy: "));
    EXPECT_LT(std::ranges::count(text, '\n'), 40) << text;
  }
}

TEST(Explain, ATimingTellsItsIntervalItsShareOfTheFloorAndWhatIsNotCertain) {
  Measurement tie = MeasuredAt(1.005, Comparison::kTie);
  tie.void_blocks = 2;
  tie.attempt = 1;
  tie.clock_spread = 0.02F;
  const std::string text = Explain(CandidateWith(Correct{{MeasuredAt(1.5), tie}, 1.22}));
  EXPECT_THAT(text, AllOf(HasSubstr("1.490-1.510"), HasSubstr("40 %"), HasSubstr("faster")));
  EXPECT_THAT(text, AllOf(HasSubstr("overlaps the noise margin"), HasSubstr("2 rounds discarded"),
                          HasSubstr("1 timing before it"), HasSubstr("varied by 2.0 %")));
  EXPECT_THAT(Explain(CandidateWith(Correct{{MeasuredAt(1.5)}, 1.5})), Not(HasSubstr("caveats")));
}

TEST(Explain, AHintOnlyWhereTheFactsAreThere) {
  auto judged = CandidateWith(Correct{{MeasuredAt(1.5)}, 1.5});
  judged.evaluation.kernels = {{.name = "k", .registers = 40, .spill_bytes = 0}};
  EXPECT_THAT(Explain(judged), Not(HasSubstr("speed:")));
  judged.evaluation.kernels[0].spill_bytes = 128;
  EXPECT_THAT(Explain(judged), HasSubstr("speed: k spills 128 bytes per thread"));
}

TEST(Explain, WhatPyTorchDidIsSaid) {
  auto judged = CandidateWith(Correct{{MeasuredAt(1.5)}, 1.5});
  EXPECT_THAT(Explain(judged), Not(HasSubstr("library")));
  judged.evaluation.ops = {LibraryOp::kConv2d, LibraryOp::kMm};
  EXPECT_THAT(Explain(judged), HasSubstr("\nlibrary steps: conv2d, mm\n"));
}

TEST(Explain, AProfileIsShownWithWhatIsUnknownLeftOpen) {
  auto judged = CandidateWith(Correct{{MeasuredAt(1.5)}, 1.5});
  judged.evaluation.stages.push_back({Stage::kProfile, 900});
  judged.evaluation.profile =
      Profile{.profiled_case = kTrain,
              .kernels = {{.kernel = "k<8>", .us = 12.5, .occupancy = 0.33, .read_bytes = 2e6}}};
  EXPECT_THAT(Explain(judged), AllOf(HasSubstr("do not affect the verdict"), HasSubstr("33 %"),
                                     HasSubstr("profile of train cols=512, rows=64")));
  judged.evaluation.profile = Profile{.unavailable = "no privilege"};
  EXPECT_THAT(Explain(judged), HasSubstr("no counters: no privilege"));
}

TEST(Record, AFileThatIsNoneIsRefusedInWords) {
  const auto why = [](const std::string& text) { return ReadEvaluation(text).error().message; };
  EXPECT_THAT(why("{"), HasSubstr("eval --json"));
  EXPECT_THAT(why("[]"), HasSubstr("eval --json"));
  EXPECT_THAT(why(R"({"outcome": "correct"})"), HasSubstr("outcome"));
}

TEST(Record, WhatEvalWritesIsReadAgainWhole) {
  const auto judged = CandidateWith(Correct{{MeasuredAt(1.5)}, 1.5});
  const auto read = ReadEvaluation(EvaluationJson(judged));
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(*read, judged);
  const auto alone = ReadEvaluation(EvaluationJson(judged.evaluation));
  ASSERT_TRUE(alone);
  EXPECT_EQ(alone->candidate, "") << "the evaluation alone says not what was judged";
}

TEST(Compare, AnotherVerdictOnTheSameSeedIsAWordAboutTheCandidate) {
  const Evaluation right = CandidateWith(Correct{}).evaluation;
  const Evaluation wrong = CandidateWith(WrongOutput{}).evaluation;
  EXPECT_TRUE(SameVerdict(right, right));
  EXPECT_FALSE(SameVerdict(right, wrong));
  EXPECT_THAT(Compare(right, wrong), AllOf(HasSubstr("different"), HasSubstr("a race")));
  Evaluation busy = CandidateWith(Infrastructure{}).evaluation;
  EXPECT_THAT(Compare(right, busy), HasSubstr("no verdict"));
}

TEST(Compare, EachBaselineIsComparedWithItself) {
  Measurement compile = MeasuredAt(1.1);
  compile.baseline = "compile";
  const Evaluation confirmed = CandidateWith(Correct{{MeasuredAt(1.5), compile}, 1.5}).evaluation;
  EXPECT_THAT(Compare(confirmed, confirmed),
              AllOf(HasSubstr(" over compile"), Not(HasSubstr("do not overlap"))));
}

TEST(Compare, TimingsAreComparedByTheirIntervalsAndMachinesByTheirNames) {
  const Evaluation before = CandidateWith(Correct{{MeasuredAt(1.5)}, 1.5}).evaluation;
  Evaluation again = CandidateWith(Correct{{MeasuredAt(1.515)}, 1.515}).evaluation;
  EXPECT_THAT(Compare(before, again),
              AllOf(HasSubstr("the intervals overlap"), HasSubstr("the seed are the same")));
  again = CandidateWith(Correct{{MeasuredAt(1.8)}, 1.8}).evaluation;
  again.device.driver = "550";
  again.device.evaluator = "0.3.0";
  again.seed = 1;
  EXPECT_THAT(Compare(before, again),
              AllOf(HasSubstr("do not overlap"), HasSubstr("different driver: none, now 550"),
                    HasSubstr("different evaluator: 0.2.0+abc, now 0.3.0"),
                    HasSubstr("different seed: 4711, now 1"), Not(HasSubstr("different toolkit"))));
}

}  // namespace
}  // namespace warpsmith
