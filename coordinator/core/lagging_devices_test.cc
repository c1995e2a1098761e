#include <gmock/gmock.h>

#include <deque>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

// Each episode has one turn, and replies at once.
class LaggingDevicesTest : public CoordinatorTest {
 protected:
  static constexpr PolicyVersion kWeights{1, 0};

  LaggingDevicesTest() {
    LearnerJoins("lena");
    for (const WorkerId& worker : {kAnna, kBert})
      Says(worker, RegisterWorker{.name = worker.value(),
                                  .devices = {{.kind = DeviceKind::kHost}},
                                  .policies = {"trained_llm"},
                                  .credits = 12});
    RunSpec spec = GrammarSpec();
    spec.policy = "trained_llm";
    spec.budget_evaluations = 1'000'000;
    spec.algorithm.turns = 1;
    spec.algorithm.batch_episodes = 4096;
    run_ = Submit(spec);
    LearnerSays("lena", Weights(run_, kWeights));
    for (const WorkerId& worker : {kAnna, kBert}) Says(worker, WeightsInUse{run_, kWeights});
  }
  void TakeJobs(const WorkerId& worker) {
    for (const CancelJob& cancel : Heard<CancelJob>(worker))
      moved_ += std::erase_if(waiting_[worker],
                              [&](const StepsDone& one) { return one.job == cancel.job; });
    for (const AssignJob& job : Heard<AssignJob>(worker)) {
      StepsDone verdict = Turns(job, 1, kWeights);
      StepsDone reply = verdict;
      reply.steps.resize(1);
      reply.ended = false;
      if (verdict.first == 0) Says(worker, std::move(reply));
      continued_ += verdict.first;
      verdict.first = 0;
      waiting_[worker].push_back(std::move(verdict));
    }
  }
  void Judge(const std::vector<WorkerId>& workers, int times) {
    for (int time = 0; time < times; ++time)
      for (const WorkerId& worker : workers) {
        TakeJobs(kAnna);
        TakeJobs(kBert);
        ASSERT_FALSE(waiting_[worker].empty());
        Says(worker, waiting_[worker].front());
        waiting_[worker].pop_front();
      }
  }
  size_t Cordons() {
    const ClusterStatus status = std::get<ClusterStatus>(Ask(GetCluster{}));
    return status.workers.at(0).cordons.size() + status.workers.at(1).cordons.size();
  }
  void JudgeUntilBertLags() {
    for (int verdicts = 0; verdicts < 400 && Cordons() == 0; ++verdicts) Judge({kAnna}, 1);
    TakeJobs(kBert);
  }

  RunId run_;
  std::map<WorkerId, std::deque<StepsDone>> waiting_;
  size_t moved_ = 0, continued_ = 0;
};

TEST_F(LaggingDevicesTest, AHangingDeviceLosesItsEpisodesButNotTheirReplies) {
  JudgeUntilBertLags();
  EXPECT_GE(moved_, 4U);
  EXPECT_EQ(waiting_[kBert].size(), 8U) << "it keeps those that it is evaluating";
  EXPECT_EQ(Cordons(), 1U);
  const size_t before = moved_;
  Judge({kAnna}, 300);
  EXPECT_GE(continued_, before + 8);
}

TEST_F(LaggingDevicesTest, ADeviceReturnsOnceItHasCaughtUp) {
  JudgeUntilBertLags();
  EXPECT_EQ(Cordons(), 1U);
  Judge({kBert}, 8);
  Pass(seconds(1));
  TakeJobs(kBert);
  EXPECT_EQ(Cordons(), 0U);
  EXPECT_FALSE(waiting_[kBert].empty());
}

TEST_F(LaggingDevicesTest, ADeviceThatStillHangsIsFoundSooner) {
  const auto verdicts_until = [&](size_t cordons) {
    int verdicts = 0;
    for (; verdicts < 1000 && Cordons() != cordons; ++verdicts) Judge({kAnna}, 1);
    return verdicts;
  };
  const int first = verdicts_until(1);
  ASSERT_LT(verdicts_until(0), 1000);
  EXPECT_LT(verdicts_until(1), first - 10);
}

TEST_F(LaggingDevicesTest, ARecoveredDeviceTakesItsShareOfTheOthersQueue) {
  JudgeUntilBertLags();
  TakeJobs(kAnna);
  ASSERT_EQ(waiting_[kAnna].size(), 12U);
  const size_t before = moved_;
  Judge({kBert}, 4);
  Pass(seconds(1));
  TakeJobs(kAnna);
  EXPECT_GT(moved_, before);
}

TEST_F(LaggingDevicesTest, TheOnlyDeviceThatJudgesNeverLags) {
  for (int round = 0; round < 40; ++round) {
    Judge({kAnna}, 20);
    EXPECT_THAT(std::get<ClusterStatus>(Ask(GetCluster{})).workers.at(0).cordons,
                testing::IsEmpty());
  }
}

TEST_F(LaggingDevicesTest, FullQueuesMoveNothing) {
  Judge({kAnna, kAnna, kBert}, 100);
  EXPECT_EQ(moved_, 0U);
}

TEST_F(LaggingDevicesTest, TheWaitForAVerdictStartsAfterThePreparation) {
  TakeJobs(kBert);
  const auto prepare = [&](bool awaits) {
    for (const StepsDone& one : waiting_[kBert])
      Says(kBert, Progress{.job = one.job, .fence = one.fence, .awaits_preparation = awaits});
  };
  prepare(true);
  Judge({kAnna}, 120);
  prepare(false);
  Judge({kAnna}, 10);
  EXPECT_EQ(moved_ + Cordons(), 0U);
}

}  // namespace
}  // namespace warpsmith
