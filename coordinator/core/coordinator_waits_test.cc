// Why things wait: each reason, from a cluster in that state.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"
#include "coordinator/core/waits.h"

namespace warpsmith {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class WaitsTest : public CoordinatorTest {
 protected:
  std::vector<WaitReason> Reasons(const std::vector<Wait>& waits) {
    std::vector<WaitReason> reasons;
    for (const Wait& wait : waits) reasons.push_back(wait.reason);
    return reasons;
  }
  std::vector<WaitReason> Of(RunId run) { return Reasons(StatusOf(run).waits); }
  QueryStore Explained(JobId job) {
    Do(ClientAsked{ClientId("client"), {1, GetJob{job}}});
    return Done<QueryStore>().at(0);
  }
  std::vector<WaitReason> Of(JobId job) { return Reasons(Explained(job).job_waits); }
  JobId Judge(const std::string& device = "auto") {
    const EvaluationJob list{.task = SmallSuite().tasks[0], .candidates = {"a"}};
    const auto reply = Ask(SubmitEvaluation{"e" + std::to_string(++lists), list, device});
    return std::get<JobAccepted>(reply).job;
  }
  int lists = 0;
};

TEST_F(WaitsTest, NoRemedyAsksForAProcessThatUpIsStarting) {
  using testing::Field;
  EXPECT_THAT(StatusOf(Submit(GrammarSpec())).waits,
              ElementsAre(Field(&Wait::remedy, "start warpsmith-worker"),
                          Field(&Wait::remedy, "start warpsmith-learner")));
  settings.up_starts_workers = settings.up_starts_learner = true;
  Restart();
  const auto starting = Field(&Wait::remedy, testing::StartsWith("`warpsmith up` is starting"));
  EXPECT_THAT(StatusOf(Submit(GrammarSpec())).waits, ElementsAre(starting, starting));
  EXPECT_THAT(Explained(Judge()).job_waits, ElementsAre(starting));
}

TEST_F(WaitsTest, ARunTellsWhatTheClusterLacks) {
  const RunId run = Submit(GrammarSpec());
  EXPECT_THAT(Of(run), ElementsAre(WaitReason::kWorker, WaitReason::kLearner));
  Registers(kAnna);
  Says(kAnna, Leaving{});
  EXPECT_THAT(Of(run), ElementsAre(WaitReason::kLearner));
  LearnerJoins("lena");
  EXPECT_THAT(Of(run), ElementsAre(WaitReason::kSilent));
  Do(RedisHealth{false, "refused"});
  EXPECT_THAT(Of(run), ElementsAre(WaitReason::kRedis));
  Do(StoreHealth{false, "disk full"});
  EXPECT_EQ(Of(run).front(), WaitReason::kStore);
}

TEST_F(WaitsTest, ADeviceThatNobodyHasIsNamed) {
  Registers(kAnna);
  RunSpec spec = RandomSpec();
  spec.device = "cuda";
  const RunId run = Submit(spec);
  EXPECT_THAT(Of(run), ElementsAre(WaitReason::kDevice));
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("a device of kind cuda: start one, or"));
  const JobId job = Judge("cuda");
  EXPECT_THAT(Of(job), ElementsAre(WaitReason::kDevice));
  EXPECT_THAT(Explained(job).job_problem, HasSubstr("device of kind cuda"));
}

TEST_F(WaitsTest, WhoWaitsForItsTurnIsToldSoAndHasNoProblem) {
  Registers(kAnna);
  const RunId first = Submit(Episodes(4), "1");
  EXPECT_THAT(Of(first), ElementsAre(WaitReason::kBusy)) << "it could have more workers";
  EXPECT_EQ(StatusOf(first).problem, "");
  const RunId second = Submit(Episodes(4), "2");
  EXPECT_THAT(Of(second), ElementsAre(WaitReason::kBusy));
  EXPECT_THAT(StatusOf(second).problem, HasSubstr("1 of 1 eligible workers are at capacity"));
  const JobId job = Judge();
  EXPECT_THAT(Of(job), ElementsAre(WaitReason::kBusy));
  EXPECT_EQ(Explained(job).job_problem, "");
}

TEST_F(WaitsTest, ACapIsToldWithTheCommandThatRaisesIt) {
  Registers(kAnna, 2);
  Ask(SetQuota{.tenant = "default", .cap = 1});
  const RunId first = Submit(Episodes(4), "1");
  const RunId second = Submit(Episodes(4), "2");
  EXPECT_EQ(StatusOf(first).problem, "");
  EXPECT_THAT(
      StatusOf(second).problem,
      HasSubstr("tenant default holds 1 jobs, of at most 1: `warpsmith quota default --cap"));
  const JobId job = Judge();
  EXPECT_THAT(Of(job), ElementsAre(WaitReason::kCap));
}

TEST_F(WaitsTest, AJobTellsWhoWorksOnItOrWhenItIsTriedAgain) {
  Registers(kAnna);
  const RunId run = Submit(Episodes(1));
  const AssignJob job = Assigned(kAnna);
  EXPECT_THAT(Of(job.job), IsEmpty());
  EXPECT_THAT(Of(run), IsEmpty());
  Says(kAnna, JobFailed{job.job, job.fence, InfrastructureKind::kDriver, "no driver"});
  EXPECT_THAT(Of(job.job), ElementsAre(WaitReason::kBackOff));
  EXPECT_THAT(Explained(job.job).job_waits[0].why, HasSubstr("in 1 s, after: driver: no driver"));
}

TEST_F(WaitsTest, WhatFailedSomewhereWaitsForTheOthers) {
  Registers(kAnna);
  const JobId job = Judge("host");
  const AssignJob first = Assigned(kAnna);
  Registers(kBert);
  Submit(Episodes(4));  // Bert is busy with it
  Says(kAnna, JobFailed{first.job, first.fence, InfrastructureKind::kDriver, "no driver"});
  Pass(seconds(1));
  Says(kAnna, Heartbeat{});
  EXPECT_EQ(core->leases().Find(job), nullptr);
  EXPECT_THAT(Of(job), testing::Contains(WaitReason::kBusy));
}

TEST_F(WaitsTest, ARunWhoseLearnerIsBehindSaysSo) {
  LearnerJoins("lena");
  Registers(kAnna, 16);
  const RunId run = Submit(GrammarSpec());
  for (const AssignJob& job : Heard<AssignJob>(kAnna)) Finishes(kAnna, job);
  EXPECT_THAT(Of(run), ElementsAre(WaitReason::kStaleness));
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("waits for the learner to consume"));
}

TEST_F(WaitsTest, NobodyIsGivenUpWhoOnlyWaitsForItsTurn) {
  settings.group_deadline = seconds(60);
  Restart();
  Registers(kAnna);
  const RunId run = Submit(Episodes(4));
  for (int episode = 0; episode < 4; ++episode) {
    const AssignJob job = Assigned(kAnna);
    for (int i = 0; i < 20; ++i) {
      Pass(seconds(2));
      Says(kAnna, Progress{job.job, job.fence, 1});
    }
    Finishes(kAnna, job);
  }
  EXPECT_EQ(StatusOf(run).trajectories_accepted, 4)
      << "the last ones waited for longer than an episode may be silent";
}

TEST_F(WaitsTest, WorkThatNoWorkerIsThereForIsDemandWhereOneWouldTakeIt) {
  const auto demand = [&](DeviceKind kind) { return core->Demand(now, kind); };
  EXPECT_EQ(demand(DeviceKind::kHost), 0);
  const JobId job = Judge("host");
  EXPECT_EQ(demand(DeviceKind::kHost), 1);
  const RunId run = Submit(Episodes(4));
  EXPECT_GT(demand(DeviceKind::kHost), 1) << "though none of its groups is admitted yet";
  Ask(PauseRun{run});
  EXPECT_EQ(demand(DeviceKind::kHost), 1) << "a worker would not be given it";
  EXPECT_EQ(demand(DeviceKind::kCuda), 0);
  Registers(kAnna);
  EXPECT_EQ(Assigned(kAnna).job, job);
  EXPECT_EQ(demand(DeviceKind::kHost), 1) << "it is held";
}

}  // namespace
}  // namespace warpsmith
