// What the learner is told about the groups that it waits for, and what it reports as discarded.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

// One worker holds both groups that the staleness bound admits.
class SettledGroupsTest : public CoordinatorTest {
 protected:
  SettledGroupsTest() {
    Registers(kAnna, 8);
    LearnerJoins("lena", {.awaits_groups = true});
    RunSpec spec = GrammarSpec();
    spec.algorithm.batch_episodes = 4;
    run_ = Submit(spec);
    jobs_ = Heard<AssignJob>(kAnna);
  }
  void FinishGroup(size_t group) {
    for (size_t episode = 0; episode < 4; ++episode) Finishes(kAnna, jobs_.at(4 * group + episode));
  }
  GroupsSettled AfterHeartbeat() {
    LearnerSays("lena", Heartbeat{});
    const auto heard = LearnerHeard<GroupsSettled>("lena");
    return heard.empty() ? GroupsSettled{} : heard.back();
  }

  RunId run_;
  std::vector<AssignJob> jobs_;
};

TEST_F(SettledGroupsTest, ALaterGroupIsSettledWithTheSlowOneAndOnlyWhenThatIsDurable) {
  FinishGroup(1);
  EXPECT_EQ(AfterHeartbeat().below, GroupId(0));
  store_works = false;
  FinishGroup(0);
  EXPECT_THAT(LearnerHeard<GroupsSettled>("lena"), testing::IsEmpty());
  StoreCatchesUp();
  EXPECT_THAT(LearnerHeard<GroupsSettled>("lena"),
              testing::ElementsAre(GroupsSettled{run_, GroupId(2), 8}));
  EXPECT_EQ(AfterHeartbeat(), (GroupsSettled{run_, GroupId(2), 8}));
}

TEST_F(SettledGroupsTest, TheGroupOfALostWorkerIsAwaitedForOneMoreLeasePeriod) {
  FinishGroup(1);
  Pass(settings.dead + settings.lease / 2);
  ASSERT_EQ(StatusOf(run_).jobs_queued, 4);
  EXPECT_EQ(AfterHeartbeat().below, GroupId(0));
  Pass(settings.lease);
  EXPECT_EQ(AfterHeartbeat(), (GroupsSettled{run_, GroupId(2), 4}));
}

TEST_F(SettledGroupsTest, AnEarlierLearnerIsToldNothing) {
  LearnerJoins("lola");
  FinishGroup(0);
  LearnerSays("lola", Heartbeat{});
  EXPECT_THAT(LearnerHeard<GroupsSettled>("lola"), testing::IsEmpty());
}

TEST_F(SettledGroupsTest, TheStatusCountsARepeatedReportOfDiscardsOnceAndKeepsIt) {
  FinishGroup(0);
  CheckpointDurable step = Checkpoint(run_, {1, 1}, {}, {0, 1, 2, 3});
  step.report.discards = {{.task = TaskId("small/add"), .max_reply_tokens = 64, .stale = 2}};
  LearnerSays("lena", step);
  LearnerSays("lena", step);
  Restart();
  EXPECT_EQ(StatusOf(run_).discards, step.report.discards);
}

TEST_F(SettledGroupsTest, TheStatusCountsARepeatedStepWithoutAGradientOnceAndKeepsIt) {
  FinishGroup(0);
  CheckpointDurable step = Checkpoint(run_, {1, 1}, {}, {0, 1, 2, 3});
  step.report.step = 1;
  step.report.no_gradient = "all advantages are zero";
  LearnerSays("lena", step);
  LearnerSays("lena", step);
  Restart();
  EXPECT_EQ(StatusOf(run_).steps_without_gradient,
            (StepsWithoutGradient{1, 1, "all advantages are zero"}));
}

}  // namespace
}  // namespace warpsmith
