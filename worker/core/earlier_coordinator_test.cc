#include "worker/core/earlier_coordinator.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

constexpr uint32_t kGroup = 4;

class Earlier : public ::testing::Test {
 protected:
  Earlier() { link_.Heard(WelcomeWorker{.epoch = 1}); }

  std::vector<WorkerMessage> Said(WorkerMessage message) {
    if (!link_.Say(message)) return {};
    return {message};
  }
  static AssignJob Grant() {
    RolloutJob job{.run = RunId(3), .group = GroupId(kGroup), .policy = "grammar"};
    job.task.id = TaskId("s/t");
    job.episodes = {0, 2};
    return {.job = JobId(8), .fence = {1, 1}, .body = job};
  }
  // Grants the group; the jobs of its episodes.
  std::vector<AssignJob> Grants() {
    std::vector<AssignJob> jobs;
    for (const CoordinatorToWorker& message : link_.Heard(Grant()))
      if (const auto* job = std::get_if<AssignJob>(&message)) jobs.push_back(*job);
    return jobs;
  }
  static StepsDone Done(const AssignJob& job, uint32_t first, bool ended) {
    std::vector<Step> steps{Generation{.next = Candidate{"k" + std::to_string(first)}},
                            Judged{.evaluation = {.outcome = Correct{.speedup = 2}}, .reward = 1}};
    return {.job = job.job, .fence = job.fence, .first = first, .steps = steps, .ended = ended};
  }

  EarlierCoordinator link_{{DeviceFacts{.kind = DeviceKind::kHost}}};
};

TEST_F(Earlier, AGroupIsAJobAnEpisodeOfOneTask) {
  const std::vector<CoordinatorToWorker> heard = link_.Heard(Grant());
  ASSERT_EQ(heard.size(), 3u);
  const auto& task = std::get<TaskGiven>(heard[0]);
  EXPECT_EQ(task.task.id, TaskId("s/t"));
  const auto& first = std::get<AssignJob>(heard[1]);
  const auto& second = std::get<AssignJob>(heard[2]);
  EXPECT_NE(first.job, second.job);
  EXPECT_EQ(first.task, task.number);
  EXPECT_EQ(std::get<EpisodeJob>(second.body).id, (TrajectoryId{RunId(3), GroupId(kGroup), 2}));
}

TEST_F(Earlier, AnEpisodeIsReportedWholeInTheWordsOfItsRelease) {
  const std::vector<AssignJob> jobs = Grants();
  EXPECT_TRUE(Said(Done(jobs[1], 0, false)).empty());
  EXPECT_TRUE(Said(Done(jobs[1], 0, false)).empty()) << "said again";
  const std::vector<WorkerMessage> said = Said(Done(jobs[1], 2, true));
  ASSERT_EQ(said.size(), 1u);
  const auto& result = std::get<TrajectoryResult>(said[0]);
  EXPECT_EQ(result.job, JobId(8));
  EXPECT_EQ(result.trajectory.id.episode, 2);
  EXPECT_EQ(result.trajectory.device.kind, DeviceKind::kHost);
  ASSERT_EQ(result.trajectory.turns.size(), 2u);
  EXPECT_EQ(result.trajectory.turns[1].action.text, "k2");
  EXPECT_TRUE(result.trajectory.steps.empty());
}

TEST_F(Earlier, ItsAcknowledgementIsThatOfAllSteps) {
  const std::vector<AssignJob> jobs = Grants();
  Said(Done(jobs[1], 0, true));
  const AckTrajectory ack{.id = {RunId(3), GroupId(kGroup), 2}};
  const std::vector<CoordinatorToWorker> heard = link_.Heard(ack);
  ASSERT_EQ(heard.size(), 1u);
  EXPECT_EQ(std::get<AckSteps>(heard[0]).job, jobs[1].job);
  EXPECT_EQ(std::get<AckSteps>(heard[0]).next, 2u);
  EXPECT_TRUE(std::get<AckSteps>(heard[0]).ended);
  EXPECT_TRUE(link_.Heard(ack).empty()) << "heard again";
}

TEST_F(Earlier, AfterASeparationTheGroupIsOfferedOnceAndItsEpisodesAreTakenBack) {
  const std::vector<AssignJob> jobs = Grants();
  RegisterWorker offer;
  for (const AssignJob& job : jobs) offer.held.push_back({job.job, job.fence, 0});
  const auto said = std::get<RegisterWorker>(Said(offer).at(0));
  ASSERT_EQ(said.held.size(), 1u);
  EXPECT_EQ(said.held[0].job, JobId(8));
  const auto heard =
      std::get<WelcomeWorker>(link_.Heard(WelcomeWorker{.adopted = said.held}).at(0));
  ASSERT_EQ(heard.adopted.size(), 2u);
  EXPECT_EQ(heard.adopted[0].job, jobs[0].job);
  EXPECT_EQ(heard.adopted[1].job, jobs[1].job);
}

TEST_F(Earlier, ACancelledGroupIsCancelledEpisodeByEpisode) {
  const std::vector<AssignJob> jobs = Grants();
  const std::vector<CoordinatorToWorker> heard = link_.Heard(CancelJob{JobId(8), {1, 1}});
  // And the job of the group's own number, which this worker does not have.
  ASSERT_EQ(heard.size(), 3u);
  EXPECT_EQ(std::get<CancelJob>(heard[0]).job, jobs[0].job);
  EXPECT_EQ(std::get<CancelJob>(heard[1]).job, jobs[1].job);
}

TEST_F(Earlier, WithACoordinatorOfThisReleaseNothingChanges) {
  link_.Heard(WelcomeWorker{.epoch = 2, .protocol = 2});
  const AssignJob grant{.job = JobId(8), .body = EpisodeJob{}, .task = 5};
  EXPECT_EQ(std::get<AssignJob>(link_.Heard(grant).at(0)), grant);
  const StepsDone done{.job = JobId(8), .ended = true};
  EXPECT_EQ(std::get<StepsDone>(Said(done).at(0)), done);
}

}  // namespace
}  // namespace warpsmith
