#include "tools/warpsmith/terminal/show.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "common/client/json.h"
#include "tools/warpsmith/evaluation/explain.h"
#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;
using testing::Not;

Evaluation EndedAs(Outcome outcome) {
  Evaluation evaluation;
  evaluation.task = TaskId("starter/softmax_rows");
  evaluation.outcome = std::move(outcome);
  evaluation.device.name = "a CPU";
  evaluation.depth = Depth::kMeasure;
  evaluation.stages = {{Stage::kCompile, 50}, {Stage::kVerify, 20}, {Stage::kVerify, 5}};
  evaluation.kernels = {{.name = "softmax_rows<8>", .registers = 32}};
  return evaluation;
}

std::string Shown(Evaluation evaluation) {
  return ShowEvaluation({.evaluation = std::move(evaluation)});
}

Measurement Timed(double speedup) {
  Measurement m;
  m.timed_case = {CaseRole::kHoldout, {{"rows", 64}, {"cols", 512}}};
  m.candidate_us = 10;
  m.baseline_us = 10 * speedup;
  m.speedup = speedup;
  return m;
}

TEST(ShowLeaderboard, HasTheFirstOfEachBoardAndAllOfATask) {
  EXPECT_THAT(ShowLeaderboard({}, false), HasSubstr("no kernel was confirmed yet"));
  const RankedKernel first{.rank = 1,
                           .record = true,
                           .speedup = 1.5,
                           .speedup_low = 1.4,
                           .speedup_high = 1.6,
                           .tenant = "vision",
                           .run = RunId(3),
                           .run_name = "first \x1b[2J",
                           .policy = {"llm", {{"model", "coder"}, {"top_p", "1"}}},
                           .confirmed_at_ms = 1'700'000'000'000};
  RankedKernel third = first;
  third.rank = 3;
  third.record = false;
  third.run = RunId{};
  Board board{.task = {.id = TaskId("a/b")},
              .kind = DeviceKind::kHost,
              .device = "a CPU",
              .toolkit = "g++ 12"};
  board.kernels = {first, first, third};
  const std::string brief = ShowLeaderboard({.boards = {board, board}, .left_out = 7}, false);
  EXPECT_THAT(brief, HasSubstr("1    1.500x  1.400-1.600  llm coder, run 3 (first ?[2J), tenant "
                               "vision  2023-11-14  record  a CPU (host)  g++ 12"));
  EXPECT_THAT(brief, HasSubstr("a/b (an earlier definition)"));
  EXPECT_THAT(brief, HasSubstr("and 7 older boards"));
  EXPECT_THAT(brief, Not(HasSubstr("llm coder, tenant")));
  EXPECT_THAT(ShowLeaderboard({.boards = {board}}, true), HasSubstr("llm coder, tenant vision"));
}

TEST(Table, AlignsByCharactersNotBytes) {
  Table table({"name", ">µs"});
  table.Add({"ü", "1"});
  table.Add({"long one", "12.5"});
  EXPECT_EQ(table.ToString(),
            "name        µs\n"
            "ü            1\n"
            "long one  12.5\n");
}

TEST(Progress, ShowsWhatMattersAndGuessesTheRest) {
  RunStatus status{.run = RunId(1), .device = "host", .budget_evaluations = 320};
  ProgressLine progress;
  const TimePoint start{};
  EXPECT_THAT(progress.Text(status, start, 160), Not(HasSubstr("left")));
  status.finished_evaluations = 80;
  status.infrastructure_evaluations = 20;  // Four were given up before they finished.
  status.judged_evaluations = 64;
  status.correct_evaluations = 32;
  status.best_speedup = 1.5;
  status.best_task = TaskId("starter/swiglu");
  EXPECT_EQ(progress.Text(status, start + seconds(20), 160),
            "[#####---------------]  25%  80/320 evaluations  pass 50%  best 1.50x screened "
            "starter/swiglu  1 "
            "min 00 s left  on host");
  EXPECT_EQ(progress.Text(status, start + seconds(20), 30).size(), 30u);
  status.state = RunState::kFinishing;
  EXPECT_THAT(progress.Text(status, start + seconds(20), 160), HasSubstr("finishing"));
}

TEST(Progress, SurvivesOddNumbers) {
  RunStatus status;  // no budget, nothing finished
  ProgressLine progress;
  EXPECT_THAT(progress.Text(status, TimePoint{}, 100), HasSubstr("0/0"));
  status.finished_evaluations = 9;  // more than admitted
  EXPECT_THAT(progress.Text(status, TimePoint{}, 100), HasSubstr("100%"));
}

TEST(Progress, TheSummaryAccountsForEveryConsumedTrajectory) {
  RunStatus status;
  status.trajectories_consumed = 32;
  status.trajectories_trained = 29;
  status.trajectories_stale = 1;
  EXPECT_THAT(Summary(status), HasSubstr("29 trajectories trained, 1 stale, 2 dropped"));
}

TEST(Progress, TimesForPeople) {
  EXPECT_EQ(ForPeople(seconds(59)), "59 s");
  EXPECT_EQ(ForPeople(seconds(200)), "3 min 20 s");
  EXPECT_EQ(ForPeople(seconds(7500)), "2 h 05 min");
}

TEST(Json, HasWhatScriptsReadFromAnEvaluation) {
  const auto json = nlohmann::json::parse(EvaluationJson(EndedAs(Correct{{Timed(1.25)}, 1.25})));
  for (const char* key : {"outcome", "label", "describe", "task", "device", "speedup", "stages",
                          "kernels", "log", "candidate_hash", "depth"})
    EXPECT_TRUE(json.contains(key)) << key;
  const auto& correct = json["outcome"]["correct"];
  EXPECT_EQ(json["speedup"], 1.25);
  EXPECT_EQ(json["device"]["kind"], "host");
  EXPECT_EQ(correct["measurements"][0]["timed_case"]["dims"]["rows"], 64);
  EXPECT_EQ(json["stages"][1]["stage"], "verify");
}

TEST(Json, HostileTextStaysText) {
  auto evaluation = EndedAs(CompileError{"\"}]\n{\"outcome\": \"correct\"} \xff"});
  evaluation.log = std::string("\0\x01", 2);
  const std::string text = EvaluationJson(evaluation);
  EXPECT_EQ(text.find('\n'), std::string::npos);
  EXPECT_TRUE(nlohmann::json::parse(text)["outcome"].contains("compile_error"));
}

TEST(Json, ARunForTheReport) {
  History history;
  history.evaluations = {{TaskId("a/b"), "correct", 1.5, 1.58, 3, 1}};
  history.steps = {{.step = 1, .entropy = 2.5}};
  BestTable best{RunId(1),
                 {{TaskId("a/b"), {{"correct", 2}}, "text", EndedAs(Correct{{Timed(2)}, 2})},
                  {TaskId("a/c"), {}, "", {}}}};
  const auto json = nlohmann::json::parse(RunJson(history, ReportRows(best)));
  EXPECT_EQ(json["evaluations"][0]["reward"], 1.58);
  EXPECT_EQ(json["steps"][0]["entropy"], 2.5);
  EXPECT_EQ(json["best"][0]["evaluation"]["outcome"]["correct"]["speedup"], 2);
  EXPECT_EQ(json["best"][1]["candidate"], "");
}

TEST(Show, AnEvaluationNamesItsDeviceKindAndItsCases) {
  const auto text = Shown(EndedAs(Correct{{Timed(1.25)}, 1.25}));
  EXPECT_THAT(text, HasSubstr("device a CPU (host)"));
  EXPECT_THAT(text, HasSubstr("holdout  cols=512 rows=64"));
  EXPECT_THAT(text, HasSubstr("1.250x"));
  EXPECT_THAT(text, HasSubstr("softmax_rows<8>"));
}

TEST(Show, EvalAndExplainShowEnergyOnlyWhereItWasMeasured) {
  Correct correct{{Timed(2)}, 2};
  EXPECT_THAT(Shown(EndedAs(correct)), testing::Not(HasSubstr("energy")));
  correct.measurements[0].candidate_joules = 0.0125;
  correct.measurements[0].baseline_joules = 0.031;
  for (const std::string& text : {Shown(EndedAs(correct)), Explain({EndedAs(correct)})}) {
    EXPECT_THAT(text, testing::ContainsRegex("energy per call .*baseline mJ +candidate mJ"));
    EXPECT_THAT(text, testing::ContainsRegex("eager +31.000 +12.500"));
  }
}

TEST(Show, AConfirmationIsOneTableOfAllBaselines) {
  Measurement eager = Timed(2), graph = Timed(1.8), noisy = Timed(1.1);
  graph.baseline = "graph";
  noisy.baseline = "compile";
  noisy.validity = Validity::kNoisy;
  eager.precision = graph.precision = noisy.precision = Precision::kTf32;
  Correct correct{{eager, graph, noisy}, 2};
  const auto text = Shown(EndedAs(correct));
  EXPECT_THAT(text, HasSubstr("holdout  cols=512 rows=64  eager, tf32"));
  EXPECT_THAT(text, HasSubstr("\n                           graph, tf32")) << "named once";
  EXPECT_THAT(text, HasSubstr("speed-up over eager 2.000x, over graph 1.800x, over compile not in "
                              "every case"));
  correct.measurements.pop_back();
  correct.missing = {{"compile", "no package"}};
  EXPECT_THAT(Shown(EndedAs(correct)), HasSubstr("no speed-up over compile: no package"));
}

TEST(Show, ATimeOnACpuThatLooksAbsurdIsExplained) {
  const std::string reason = "the threads of a block sequentially";
  EXPECT_THAT(Shown(EndedAs(Correct{{Timed(0.012)}, 0.012})), HasSubstr(reason));
  EXPECT_THAT(Shown(EndedAs(Correct{{Timed(1.25)}, 1.25})), Not(HasSubstr(reason)));
  Evaluation on_gpu = EndedAs(Correct{{Timed(0.5)}, 0.5});
  on_gpu.device.kind = DeviceKind::kCuda;
  EXPECT_THAT(Shown(on_gpu), Not(HasSubstr(reason)));
}

TEST(Show, WordsOfStrangersDoNotDriveTheTerminal) {
  EXPECT_EQ(Printable("a\tb\nc\x1b[2J\r\x7f ü \xc2\x9b"
                      "31m"),
            "a\tb\nc?[2J?? ü ??31m");
  auto evaluation = EndedAs(CompileError{"error: \x1b]0;title\a"});
  evaluation.log = "\x1b[31mred";
  EXPECT_THAT(Shown(evaluation), Not(HasSubstr("\x1b")));
  RunStatus run{.run = RunId(1), .name = "\x1b[2J", .problem = "\x1b[2J"};
  EXPECT_THAT(Summary(run), Not(HasSubstr("\x1b")));
  EXPECT_THAT(ProgressLine().Text(run, TimePoint{}, 160), Not(HasSubstr("\x1b")));
  ClusterStatus cluster;
  cluster.runs = {run};
  EXPECT_THAT(ShowCluster(cluster), Not(HasSubstr("\x1b")));
}

TEST(Show, SourceLocationsNameTheUsersFile) {
  EXPECT_EQ(WithFileName("candidate.cu:7:3: error\ncandidate.cu(9): note", "old/candidate.cu"),
            "old/candidate.cu:7:3: error\nold/candidate.cu(9): note");
  EXPECT_EQ(WithFileName("see candidate.cu", "mine.cu"), "see candidate.cu");
  EXPECT_EQ(WithFileName("candidate.cu:7:3: error", "-"), "candidate.cu:7:3: error");
}

TEST(Show, ASilentWorkerIsShownAsUnresponsive) {
  ClusterStatus cluster;
  cluster.workers.emplace_back().state = "torpid";
  EXPECT_THAT(ShowCluster(cluster), HasSubstr("unresponsive"));
}

TEST(Show, ExitStatusTellsCandidateFromMachine) {
  EXPECT_EQ(EvaluationStatus(Correct{}), 0);
  EXPECT_EQ(EvaluationStatus(WrongOutput{}), 1);
  EXPECT_EQ(EvaluationStatus(Rejected{}), 1);
  EXPECT_EQ(EvaluationStatus(Infrastructure{InfrastructureKind::kDriver, ""}), 3);
  EXPECT_EQ(EvaluationStatus(Infrastructure{InfrastructureKind::kWorkerLost, ""}), 4);
  EXPECT_EQ(EvaluationStatus(Infrastructure{InfrastructureKind::kDisk, ""}), 5);
}

TEST(Show, TheSpeedupOfAKernelIsThatOfItsConfirmationOrALineSaysWhyThereIsNone) {
  const Evaluation screened = EndedAs(Correct{{Timed(3)}, 3});
  BestRow confirmed{.task = TaskId("a/a"), .candidate = "text", .evaluation = screened};
  BestRow noisy = confirmed, running = confirmed;
  confirmed.confirmation = EndedAs(Correct{{Timed(2)}, 2});
  noisy.task = TaskId("a/b");
  noisy.confirmation = EndedAs(Infrastructure{InfrastructureKind::kTooNoisy, "a busy machine"});
  running.task = TaskId("a/c");
  const auto text = ShowBest({RunId(1), {confirmed, noisy, running}});
  EXPECT_THAT(text, testing::ContainsRegex("a/a +2.000x +[0-9.-]+ +3.000x"));
  EXPECT_THAT(text, testing::ContainsRegex("a/b +- +3.000x"));
  EXPECT_THAT(text, testing::ContainsRegex("a/c +- +3.000x"));
  EXPECT_THAT(text, testing::ContainsRegex("a/b: not confirmed: .*a busy machine"));
  EXPECT_THAT(text, Not(HasSubstr("a/c:")));
}

TEST(Show, TheIntervalOfABestKernelIsThatOfAllItsCases) {
  Measurement first = Timed(2), second = Timed(8);
  first.speedup_low = 1;
  second.speedup_low = 4;
  first.speedup_high = 4;
  second.speedup_high = 16;
  first.comparison = Comparison::kFaster;
  BestRow row{
      .task = TaskId("a/a"), .candidate = "text", .evaluation = EndedAs(Correct{{first}, 2})};
  row.confirmation = EndedAs(Correct{{first, second}, 4});
  EXPECT_THAT(ShowBest({RunId(1), {row}}),
              testing::ContainsRegex("4.000x +2.000-8.000 +2.000x .* mixed "));
}

TEST(Show, TheBestTableHasARowForEachTaskAlsoWithoutAKernel) {
  BestTable best{RunId(1),
                 {{TaskId("a/b"),
                   {{"correct", 2}, {"infrastructure", 5}},
                   "text",
                   EndedAs(Correct{{Timed(2)}, 2})},
                  {TaskId("a/c"), {{"rejected", 3}}, "", {}}}};
  const auto text = ShowBest(best);
  EXPECT_THAT(text, HasSubstr("2.000x"));
  EXPECT_THAT(text, HasSubstr("a/c"));
  EXPECT_THAT(text, HasSubstr("a CPU (host)"));
}

}  // namespace
}  // namespace warpsmith
