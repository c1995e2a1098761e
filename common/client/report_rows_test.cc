#include "common/client/report_rows.h"

#include <gtest/gtest.h>

#include "common/client/json.h"
#include "common/wire/json_text.h"

namespace warpsmith {
namespace {

Evaluation EvaluatedAt(double speedup) {
  Measurement measurement;
  measurement.baseline = "eager";
  measurement.candidate_us = 7;
  measurement.candidate_block_us.resize(500, 7);
  return {.outcome = Correct{.measurements = {measurement}, .speedup = speedup}};
}

// The screened speed-up falls with the row's index, and the confirmed one rises.
BestTable TableOfRows(uint64_t first, uint64_t count) {
  BestTable table;
  for (uint64_t i = first; i < first + count; ++i)
    table.rows.push_back({.task = TaskId("big/t" + std::to_string(1000 + i)),
                          .outcomes = {{"correct", 2}},
                          .candidate = "source",
                          .evaluation = EvaluatedAt(static_cast<double>(9000 - i)),
                          .number = i + 1,
                          .confirmation = EvaluatedAt(static_cast<double>(1 + i)),
                          .starter = std::string(5000, 's')});
  return table;
}

TEST(ReportRows, KeepsASmallTableWhole) {
  const BestTable table = TableOfRows(0, ReportRows::kMaxWholeRows);
  EXPECT_EQ(ParseJson(RunJson({}, ReportRows(table)))["best"], ToJson(table.rows));
}

TEST(ReportRows, KeepsOnlyTheFiguresOfAllButTheFastestConfirmedRows) {
  ReportRows rows(TableOfRows(0, 300));
  BestTable last = TableOfRows(300, 300);
  last.rows[299].confirmation->outcome = WrongOutput{};
  last.rows[298].confirmation.reset();
  rows.Add(last);
  EXPECT_EQ(rows.FastestNumbers().front(), 598U);
  EXPECT_EQ(rows.FastestNumbers().back(), 499U);
  rows.KeepStarter(last.rows[0]);

  const Json best = ParseJson(RunJson({}, std::move(rows)))["best"];
  ASSERT_EQ(best.size(), 600U);
  for (size_t i = 0; i < best.size(); ++i) {
    const bool is_whole = i >= 498 && i < 598;
    EXPECT_EQ(best[i].contains("trimmed"), !is_whole) << i;
    EXPECT_EQ(best[i]["candidate"] == "source", is_whole) << i;
    EXPECT_EQ(JsonLine(best[i]).size() > 1000, is_whole || i == 300) << i;
  }
  const Json& confirmed = best[4]["confirmation"]["outcome"]["correct"];
  EXPECT_EQ(confirmed["speedup"], 5);
  EXPECT_EQ(confirmed["measurements"][0]["candidate_us"], 7);
  EXPECT_EQ(best[300]["starter"], last.rows[0].starter);
  EXPECT_TRUE(best[598]["confirmation"].is_null());
  EXPECT_TRUE(best[599]["confirmation"]["outcome"].contains("wrong_output"));
}

TEST(RecordJsonLine, EqualsTheLineOfTheWholeValue) {
  for (const BestTable& table : {BestTable{}, TableOfRows(0, 3)})
    EXPECT_EQ(RecordJsonLine(table), JsonLine(ToJson(table)));
  const DrainWorker drain{.worker = "a \"name\"\xff", .grace = std::chrono::milliseconds(1500)};
  EXPECT_EQ(RecordJsonLine(drain), JsonLine(ToJson(drain)));
  EXPECT_EQ(RecordJsonLine(GetCluster{}), "{}");
}

}  // namespace
}  // namespace warpsmith
