// The JSON members of release 0.1, and the selection of a format with WARPSMITH_JSON.
#include "common/client/json_format.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "common/client/json.h"
#include "tools/warpsmith/evaluation/record.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

// Returns the text that `print` produces while WARPSMITH_JSON has the value.
Result<std::string> PrintedWith(const char* value, const std::function<std::string()>& print) {
  ::setenv("WARPSMITH_JSON", value, 1);
  std::string text;
  const auto status = RunWithJsonFormat([&] {
    text = print();
    return 0;
  });
  ::unsetenv("WARPSMITH_JSON");
  if (!status) return tl::unexpected(status.error());
  return text;
}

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

TEST(JsonFormat, ListsOneMeasurementPerCase) {
  const Json json = Json::parse(EvaluationJson(Confirmed()));
  ASSERT_EQ(json["measurements"].size(), 2U);
  EXPECT_EQ(json["measurements"][1]["role"], "holdout");
  EXPECT_EQ(json["measurements"][1]["baseline"], "eager");
  EXPECT_EQ(json["outcome"]["correct"]["measurements"].size(), 4U);
}

TEST(JsonFormat, SumsRepeatedStages) {
  EXPECT_EQ(Json::parse(EvaluationJson(Confirmed()))["stages_ms"].dump(),
            R"({"verify":25.0,"load":9.0})");
}

TEST(JsonFormat, WritesEmptyContainersForAnUntimedCandidate) {
  for (const Outcome& outcome : {Outcome(CompileError{"error"}), Outcome(Correct{})}) {
    const Json json = Json::parse(EvaluationJson(Evaluation{.outcome = outcome}));
    EXPECT_EQ(json["measurements"], Json::array());
    EXPECT_EQ(json["stages_ms"], Json::object());
  }
}

TEST(JsonFormat, ReadsTheRecordsOfBothFormats) {
  JudgedCandidate failed = Confirmed();
  failed.evaluation.outcome = CompileError{"error"};
  for (const char* format : {"", "1", "2"}) {
    for (const JudgedCandidate& judged : {Confirmed(), failed}) {
      const auto text = PrintedWith(format, [&] { return EvaluationJson(judged); });
      ASSERT_TRUE(text);
      EXPECT_EQ(Json::parse(*text)["outcome"].is_string(), format == std::string("1"));
      const auto read = ReadEvaluation(*text);
      ASSERT_TRUE(read) << read.error().message;
      EXPECT_EQ(*read, judged);
    }
  }
}

TEST(JsonFormat, ExplainsWhyARecordOfTheFirstReleaseIsRejected) {
  const auto read = ReadEvaluation(R"({"outcome": "correct"})");
  ASSERT_FALSE(read);
  EXPECT_THAT(read.error().message, HasSubstr("release 0.1"));
}

TEST(JsonFormat, RejectsAnUnknownFormat) {
  for (const char* value : {"0", "3", "true", "01", " 1"}) {
    const auto text = PrintedWith(value, [] { return "the command ran"; });
    ASSERT_FALSE(text) << value;
    EXPECT_EQ(text.error().code, ErrorCode::kInvalidInput);
    EXPECT_THAT(text.error().message, HasSubstr("WARPSMITH_JSON must be 1 or 2"));
  }
}

TEST(JsonFormat, HidesTheVariableFromChildProcesses) {
  const auto text = PrintedWith("1", [] { return std::getenv("WARPSMITH_JSON") ? "set" : ""; });
  ASSERT_TRUE(text);
  EXPECT_EQ(*text, "");
  EXPECT_EQ(SelectedJsonFormat(), JsonFormat::k2);
}

}  // namespace
}  // namespace warpsmith
