// Saved evaluation records stay readable, and the JSON keeps its summary members.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/client/json.h"
#include "tools/warpsmith/evaluation/record.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

JudgedCandidate Confirmed() {
  const Case train{CaseRole::kTrain, {{"rows", 64}}};
  const Case holdout{CaseRole::kHoldout, {{"rows", 48}}};
  JudgedCandidate judged{.candidate = "__global__ void k() {}"};
  judged.evaluation.outcome = Correct{{{.timed_case = train, .baseline = "eager"},
                                       {.timed_case = train, .baseline = "graph"},
                                       {.timed_case = holdout, .baseline = "eager"},
                                       {.timed_case = holdout, .baseline = "graph"}},
                                      1.5};
  judged.evaluation.stages = {{Stage::kVerify, 20}, {Stage::kLoad, 9}, {Stage::kVerify, 5}};
  return judged;
}

TEST(EvaluationJson, ListsOneMeasurementPerCase) {
  const Json json = Json::parse(EvaluationJson(Confirmed()));
  ASSERT_EQ(json["measurements"].size(), 2U);
  EXPECT_EQ(json["measurements"][1]["role"], "holdout");
  EXPECT_EQ(json["measurements"][1]["baseline"], "eager");
  EXPECT_EQ(json["outcome"]["correct"]["measurements"].size(), 4U);
}

TEST(EvaluationJson, SumsRepeatedStages) {
  EXPECT_EQ(Json::parse(EvaluationJson(Confirmed()))["stages_ms"].dump(),
            R"({"verify":25.0,"load":9.0})");
}

TEST(EvaluationJson, WritesEmptyContainersForAnUntimedCandidate) {
  for (const Outcome& outcome : {Outcome(CompileError{"error"}), Outcome(Correct{})}) {
    const Json json = Json::parse(EvaluationJson(Evaluation{.outcome = outcome}));
    EXPECT_EQ(json["measurements"], Json::array());
    EXPECT_EQ(json["stages_ms"], Json::object());
  }
}

TEST(EvaluationJson, ReadsASavedRecordWhoseOutcomeIsAWord) {
  const JudgedCandidate judged = Confirmed();
  Json json = Json::parse(EvaluationJson(judged));
  EXPECT_EQ(ReadEvaluation(json.dump()), judged);
  json["outcome_details"] = json["outcome"];
  json["outcome"] = "correct";
  EXPECT_EQ(ReadEvaluation(json.dump()), judged);
}

TEST(EvaluationJson, ExplainsWhyARecordOfTheFirstReleaseIsRejected) {
  const auto read = ReadEvaluation(R"({"outcome": "correct"})");
  ASSERT_FALSE(read);
  EXPECT_THAT(read.error().message, HasSubstr("release 0.1"));
}

}  // namespace
}  // namespace warpsmith
