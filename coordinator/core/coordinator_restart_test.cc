// Stories of restarts, and of workers that the last release left.
#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

TEST_F(CoordinatorTest, AfterARestartAHeldLeaseIsAdoptedWithANewFenceAndGoesOn) {
  Registers(kAnna);
  const RunId run = Submit(RandomSpec());
  const AssignJob job = Assigned(kAnna);
  Says(kAnna, Turns(job, 1));
  Restart();
  Says(kAnna, Progress{job.job, job.fence, 1});
  EXPECT_EQ(Heard<Unknown>(kAnna).size(), 1u);
  Heard<WelcomeWorker>(kAnna);
  Registers(kAnna, 1, {{job.job, job.fence}});
  const auto welcome = Heard<WelcomeWorker>(kAnna);
  ASSERT_EQ(welcome.size(), 1u);
  EXPECT_EQ(welcome[0].epoch, 2u);
  ASSERT_EQ(welcome[0].adopted.size(), 1u);
  EXPECT_GT(welcome[0].adopted[0].fence, job.fence);
  AssignJob adopted = job;
  adopted.fence = welcome[0].adopted[0].fence;
  Finishes(kAnna, adopted);  // what is known already is passed over
  EXPECT_EQ(StatusOf(run).trajectories_accepted, 1);
  EXPECT_EQ(StatusOf(run).finished_evaluations, 2);
  EXPECT_EQ(core->conservation_error(), 0);
}

TEST_F(CoordinatorTest, AnAdoptionWhoseWordWasLostIsTheSameWhenTheWorkerRegistersAgain) {
  Registers(kAnna);
  Submit(RandomSpec());
  const AssignJob job = Assigned(kAnna);
  Heard<WelcomeWorker>(kAnna);
  Restart();
  Registers(kAnna, 1, {{job.job, job.fence}});
  const HeldLease first = Heard<WelcomeWorker>(kAnna).at(0).adopted.at(0);
  Registers(kAnna, 1, {{job.job, job.fence}});
  const auto again = Heard<WelcomeWorker>(kAnna).at(0).adopted;
  ASSERT_EQ(again.size(), 1u) << "it would drop its work, and the job wait for its lease to end";
  EXPECT_EQ(again[0], first);
  Registers(kAnna, 1, {{job.job, {first.fence.epoch, first.fence.attempt + 1}}});
  EXPECT_TRUE(Heard<WelcomeWorker>(kAnna).at(0).adopted.empty()) << "a fence that was never given";
}

// Its worker has let go of steps that were acknowledged, and could never say them again.
TEST_F(CoordinatorTest, AfterARestoreAnEpisodeIsGrantedAgainFromWhereTheBackupHasIt) {
  Registers(kAnna);
  Submit(RandomSpec());
  const AssignJob job = Assigned(kAnna);
  const StoreImage backup = image;
  Says(kAnna, Turns(job, 1));
  Heard<WelcomeWorker>(kAnna);
  RestoreFrom(backup);
  Registers(kAnna, 1, {{job.job, job.fence}});
  ASSERT_TRUE(Heard<WelcomeWorker>(kAnna).at(0).adopted.empty());
  const AssignJob again = Assigned(kAnna);
  EXPECT_EQ(again.job, job.job);
  EXPECT_EQ(std::get<EpisodeJob>(again.body).done.steps, 0u);
  EXPECT_EQ(core->jobs().Find(job.job)->failures, 0u);
  Registers(kAnna, 1, {{again.job, again.fence}});
  EXPECT_EQ(Heard<WelcomeWorker>(kAnna).at(0).adopted.size(), 1u) << "what was granted since";
}

TEST_F(CoordinatorTest, WhatAWorkerNoLongerHoldsAfterARestartIsFreeAtOnce) {
  Registers(kAnna, 2);
  Registers(kBert);
  Submit(Episodes(3));
  const auto annas = Heard<AssignJob>(kAnna);
  const AssignJob berts = Assigned(kBert);
  Restart();
  Registers(kAnna, 3, {{annas.at(0).job, annas.at(0).fence}});
  EXPECT_EQ(Assigned(kAnna).job, annas.at(1).job);
  EXPECT_EQ(core->jobs().Find(annas.at(1).job)->failures, 0u);
  EXPECT_FALSE(core->leases().Find(berts.job)->confirmed()) << "bert may still come";
}

TEST_F(CoordinatorTest, WhatAWorkerDroppedWhileTheCoordinatorSleptIsFreeAtOnce) {
  Registers(kAnna);
  Submit(Episodes(1));
  const AssignJob job = Assigned(kAnna);
  now += 2 * settings.lease;
  Says(kAnna, Turns(job, 1));  // has waited in the socket
  Registers(kAnna);
  EXPECT_EQ(std::get<EpisodeJob>(Assigned(kAnna).body).done.steps, 2u);
}

TEST_F(CoordinatorTest, AGrantThatWaitsForTheStoreOutlastsARegistration) {
  Submit(Episodes(1));
  store_works = false;
  Registers(kAnna);
  Registers(kAnna);
  StoreCatchesUp();
  EXPECT_EQ(Assigned(kAnna).fence.attempt, 1u);
}

TEST_F(CoordinatorTest, WhatAWorkerNoLongerHoldsWhenItRegistersIsFreeAtOnce) {
  Registers(kAnna);
  Submit(Episodes(1));
  const AssignJob job = Assigned(kAnna);
  Registers(kAnna);  // the welcome was lost, and so it dropped the grant
  const AssignJob again = Assigned(kAnna);
  EXPECT_EQ(again.job, job.job);
  EXPECT_GT(again.fence, job.fence);
  EXPECT_EQ(core->jobs().Find(job.job)->failures, 0u) << "nobody failed";
}

TEST_F(CoordinatorTest, AnAttemptIsNotAdoptedOnceAnotherHasTakenItsEpisodeOn) {
  Registers(kAnna);
  Submit(Episodes(1));
  const AssignJob old = Assigned(kAnna);
  Pass(settings.dead + seconds(1));
  Registers(kBert);
  Pass(seconds(2));
  const AssignJob current = Assigned(kBert);
  ASSERT_EQ(current.job, old.job);
  Says(kBert, Turns(current, 1));
  Says(kBert, JobFailed{current.job, current.fence, InfrastructureKind::kInternal, "a hiccup"});
  Restart();
  Registers(kAnna, 1, {{old.job, old.fence, old.device_index}});
  EXPECT_TRUE(Heard<WelcomeWorker>(kAnna).back().adopted.empty())
      << "it never saw the other's step";
}

TEST_F(CoordinatorTest, AWorkersEarlierAttemptIsNotTakenForTheOneThatItHolds) {
  Registers(kAnna);
  Submit(Episodes(1));
  const AssignJob old = Assigned(kAnna);
  Pass(settings.heartbeat + seconds(1));
  Registers(kAnna);
  ASSERT_EQ(Assigned(kAnna).job, old.job);
  Restart();
  Registers(kAnna, 1, {{old.job, old.fence, old.device_index}});
  EXPECT_TRUE(Heard<WelcomeWorker>(kAnna).back().adopted.empty());
}

TEST_F(CoordinatorTest, AnAdoptedLeaseCountsAtItsOwnLane) {
  RegisterWorker offer;
  DeviceFacts facts;
  facts.kind = DeviceKind::kHost;
  offer.devices = {facts, facts};
  offer.policies = {"random"};
  offer.credits = 2;
  Says(kAnna, offer);
  Submit(RandomSpec());
  const auto jobs = Heard<AssignJob>(kAnna);
  ASSERT_EQ(jobs.size(), 2u);
  ASSERT_EQ(jobs[1].device_index, 1);
  Says(kAnna, JobFailed{jobs[0].job, jobs[0].fence, InfrastructureKind::kInternal, "a hiccup"});
  Heard<AssignJob>(kAnna);  // in its place
  Restart();
  offer.held = {HeldLease{jobs[1].job, jobs[1].fence, jobs[1].device_index}};
  Says(kAnna, offer);
  EXPECT_EQ(core->leases().Find(jobs[1].job)->device_index, 1);
  EXPECT_EQ(Assigned(kAnna).device_index, 0) << "the lane that is free";
}

TEST_F(CoordinatorTest, ALeaseThatNobodyComesBackForIsQueuedAfterALeaseTimeWithoutBlame) {
  Registers(kAnna);
  Submit(RandomSpec());
  const AssignJob job = Assigned(kAnna);
  Restart();
  EXPECT_EQ(core->jobs().counts().leased, 1);
  Registers(kBert, 8);
  for (const AssignJob& other : Heard<AssignJob>(kBert)) EXPECT_NE(other.job, job.job);
  for (int i = 0; i < 4; ++i) {
    Pass(seconds(3));
    Says(kBert, Heartbeat{});
  }
  const auto moved = Heard<AssignJob>(kBert);
  EXPECT_TRUE(std::any_of(moved.begin(), moved.end(), [&](const AssignJob& assigned) {
    return assigned.job == job.job && assigned.fence == Fence{2, 2};
  }));
  EXPECT_EQ(core->jobs().Find(job.job)->failures, 0u);
}

TEST_F(CoordinatorTest, WhatWasNotDurableDidNotHappen) {
  Registers(kAnna);
  const RunId run = Submit(RandomSpec());
  const AssignJob job = Assigned(kAnna);
  store_works = false;
  Finishes(kAnna, job);
  store_works = true;
  Restart();
  EXPECT_EQ(StatusOf(run).trajectories_accepted, 0);
  Heard<WelcomeWorker>(kAnna);
  Registers(kAnna, 1, {{job.job, job.fence}});
  AssignJob adopted = job;
  adopted.fence = Heard<WelcomeWorker>(kAnna).at(0).adopted.at(0).fence;
  Finishes(kAnna, adopted);  // it was never acknowledged, so it comes again
  EXPECT_EQ(StatusOf(run).trajectories_accepted, 1);
}

TEST_F(CoordinatorTest, ALeaseAdoptedByTheFirstIsNotAdoptedByASecond) {
  Registers(kAnna);
  Submit(RandomSpec());
  const AssignJob job = Assigned(kAnna);
  Restart();
  Registers(kAnna, 1, {{job.job, job.fence}});
  Registers(kBert, 1, {{job.job, job.fence}});
  EXPECT_TRUE(Heard<WelcomeWorker>(kBert).at(0).adopted.empty());
}

}  // namespace
}  // namespace warpsmith
