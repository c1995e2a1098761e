#include <gmock/gmock.h>

#include "common/model/runs/set_aside.h"
#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

class UnusableItemsTest : public CoordinatorTest {
 protected:
  // Returns a run of single turns on the tasks s/0, s/1 and s/2.
  static RunSpec ThreeTasks(int64_t evaluations) {
    RunSpec spec = RandomSpec();
    spec.budget_evaluations = evaluations;
    spec.algorithm.turns = spec.algorithm.group = 1;
    spec.suites = {{"s", std::vector(3, SmallSuite().tasks[0])}};
    for (size_t i = 0; i < 3; ++i) spec.suites[0].tasks[i].id = TaskId("s/" + std::to_string(i));
    return spec;
  }

  // Plays episodes until none is assigned or `most` have ended. `fault` gets each task and number.
  void Play(const std::function<SetAsideReason(const std::string&, int)>& fault, int most = 1000) {
    for (int number = 0; number < most; ++number) {
      const std::vector<AssignJob> jobs = Heard<AssignJob>(kAnna);
      if (jobs.empty()) return;
      const std::string task = TaskOf(jobs[0]).id.value();
      ++drawn[task];
      StepsDone steps = Rest(jobs[0]);
      const SetAsideReason reason = fault(task, number);
      if (reason == SetAsideReason::kBadTask)
        steps.steps[1] = Judged{{.outcome = Infrastructure{InfrastructureKind::kBadTask, "why"}}};
      else if (reason != SetAsideReason::kNone)
        steps.steps = {UnusableGeneration(reason, "why"), Judged{{.outcome = Infrastructure{}}}};
      Says(kAnna, steps);
      Says(kAnna, steps);
    }
  }

  std::map<std::string, int> drawn;
};

TEST_F(UnusableItemsTest, ABadReplyIsCountedOnceAndDurably) {
  const RunId run = Submit(ThreeTasks(200));
  Registers(kAnna);
  Play([](const auto&, int n) {
    return n % 4 == 0 ? SetAsideReason::kNone : SetAsideReason::kLateReply;
  });
  Restart();
  const RunStatus status = StatusOf(run);
  EXPECT_EQ(status.state, RunState::kComplete);
  EXPECT_EQ(ListSetAside(status.set_aside), "150 late replies");
  EXPECT_EQ(status.set_aside.at(0).tasks.size(), 3U);
}

TEST_F(UnusableItemsTest, AnUnusableTaskIsNamedAndNotDrawnAgain) {
  const RunId run = Submit(ThreeTasks(20));
  const auto fault = [](const std::string& task, int) {
    if (task == "s/0") return SetAsideReason::kPromptTooLong;
    return task == "s/1" ? SetAsideReason::kBadTask : SetAsideReason::kNone;
  };
  Registers(kAnna);
  Play(fault, 6);
  Restart();
  done.clear();
  Registers(kAnna);
  Pass(seconds(2));
  Play(fault);
  EXPECT_EQ(drawn, (std::map<std::string, int>{{"s/0", 1}, {"s/1", 1}, {"s/2", 18}}));
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
  EXPECT_THAT(StatusOf(run).set_aside,
              testing::ElementsAre(SetAsideItems{SetAsideReason::kPromptTooLong, 1, {"s/0"}, "why"},
                                   SetAsideItems{SetAsideReason::kBadTask, 1, {"s/1"}, "why"}));
}

TEST_F(UnusableItemsTest, ATaskThatTheSubmitterFoundIsNeverDrawn) {
  const SetAsideItems found{SetAsideReason::kPromptTooLong, 2, {"s/0", "s/2"}, "why"};
  const ClientReply reply =
      Ask(SubmitRun{.key = "key", .spec = ThreeTasks(5), .unusable_tasks = {found}});
  EXPECT_THAT(StatusOf(std::get<RunAccepted>(reply).run).set_aside, testing::ElementsAre(found));
  Registers(kAnna);
  Play([](const auto&, int) { return SetAsideReason::kNone; });
  EXPECT_EQ(drawn, (std::map<std::string, int>{{"s/1", 5}}));
}

TEST_F(UnusableItemsTest, ARunFailsWhenNoTaskIsLeft) {
  const RunId run = Submit(ThreeTasks(100));
  Registers(kAnna);
  Play([](const auto&, int) { return SetAsideReason::kBadTask; });
  EXPECT_EQ(StatusOf(run).state, RunState::kFailed);
  EXPECT_EQ(StatusOf(run).finished_evaluations, 3);
  EXPECT_THAT(StatusOf(run).problem, testing::HasSubstr("no usable task is left: 3 tasks"));
}

TEST_F(UnusableItemsTest, ARunFailsAndKeepsItsResultsOnceNearlyAllRepliesAreUnusable) {
  const RunId run = Submit(ThreeTasks(1000));
  Registers(kAnna);
  Play([](const auto&, int n) {
    return n < 100 || n % 20 == 0 ? SetAsideReason::kNone : SetAsideReason::kEmptyReply;
  });
  const RunStatus status = StatusOf(run);
  EXPECT_EQ(status.state, RunState::kFailed);
  EXPECT_EQ(status.finished_evaluations, 3 * ReplyWindow::kMinReplies);
  EXPECT_GT(status.finished_evaluations - status.infrastructure_evaluations, 100);
  EXPECT_THAT(status.problem, testing::HasSubstr("empty replies"));
}

TEST_F(UnusableItemsTest, ARunWithoutAUsableReplyIsNotComplete) {
  const RunId run = Submit(ThreeTasks(4));
  Registers(kAnna);
  Play([](const auto&, int) { return SetAsideReason::kOversizedReply; });
  EXPECT_EQ(StatusOf(run).state, RunState::kFailed);
  EXPECT_THAT(StatusOf(run).problem, testing::HasSubstr("judged: 4 oversized replies"));
}

TEST_F(UnusableItemsTest, ARunThatJudgedNothingGivesAReason) {
  const RunId run = Submit(ThreeTasks(1));
  Registers(kAnna);
  StepsDone steps = Rest(Assigned(kAnna));
  steps.steps = {Generation{}};
  Says(kAnna, steps);
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
  EXPECT_THAT(StatusOf(run).problem, testing::HasSubstr("no candidate was judged"));
}

TEST(ReplyWindowTest, OneIncidentThatSpoilsEveryTryInFlightDoesNotExhaustIt) {
  const std::vector<Step> lost = {
      UnusableGeneration(SetAsideReason::kBrokenReply, "", {{SetAsideReason::kBrokenReply, 2}})};
  ReplyWindow window;
  for (int running = 1000; running > 0; --running) window.Add(lost, running, 8);
  for (int i = 0; i < 10'000; ++i) window.Add(std::vector<Step>{Generation{}}, 1000, 8);
  EXPECT_FALSE(window.exhausted());
}

}  // namespace
}  // namespace warpsmith
