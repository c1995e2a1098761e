#include "coordinator/core/device_model_pins.h"

#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

// Anna has an H200, and Bert has an A100.
class DeviceModelPinsTest : public CoordinatorTest {
 protected:
  void Joins(const WorkerId& worker, uint32_t capacity = 1, std::vector<HeldLease> held = {}) {
    Says(worker, RegisterWorker{.name = worker.value(),
                                .devices = {Gpu(worker == kBert ? "A100" : "H200")},
                                .policies = {"random"},
                                .held = std::move(held),
                                .credits = capacity});
  }
  static DeviceFacts Gpu(const std::string& model) {
    return {.kind = DeviceKind::kCuda, .name = model};
  }
  // Lets time pass in which only this worker sends heartbeats.
  void PassWith(const WorkerId& worker, Duration time) {
    for (const TimePoint end = now + time; now < end; Says(worker, Heartbeat{})) Pass(seconds(2));
  }
  void PassTimeoutWith(const WorkerId& worker) {
    PassWith(worker, settings.dead + settings.device_model_wait + 3 * settings.repeat);
  }
  JobId SubmitJob(size_t candidates = 1, size_t task = 0, const std::string& tenant = "") {
    const EvaluationJob job{.task = SmallSuite().tasks.at(task),
                            .candidates = std::vector<std::string>(candidates, "kernel"),
                            .claim = {.tenant = tenant}};
    return std::get<JobAccepted>(Ask(SubmitEvaluation{std::to_string(calls), job})).job;
  }
  void Evaluates(const WorkerId& worker, const AssignJob& job, uint32_t index = 0) {
    Says(worker, EvaluationResult{job.job, job.fence, index, Record(job, CompileError{"no"})});
  }
  JobStatus Stored(JobId job) {
    return std::get<JobStatus>(image.Query({ClientId("c"), {1, GetJob{job}}, {}, "", ""}));
  }
  std::string WhyWaits(JobId job) {
    return std::get<JobStatus>(Ask(GetJob{.job = job, .once_ended = true})).problem;
  }
  static uint64_t GroupOf(const AssignJob& job) {
    return std::get<EpisodeJob>(job.body).id.group.value();
  }
};

TEST_F(DeviceModelPinsTest, EachModelEvaluatesItsOwnGroups) {
  Joins(kAnna);
  Joins(kBert);
  const RunId run = Submit(Episodes(8));
  for (int episode = 0; episode < 4; ++episode) {
    const AssignJob first = Assigned(kAnna), second = Assigned(kBert);
    EXPECT_EQ(GroupOf(first), 0u);
    EXPECT_EQ(GroupOf(second), 1u);
    Finishes(kBert, second);
    Finishes(kAnna, first);
  }
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
}

TEST_F(DeviceModelPinsTest, AWorkerWithTwoModelsKeepsAGroupOnOne) {
  Says(kAnna,
       RegisterWorker{.devices = {Gpu("H200"), Gpu("A100")}, .policies = {"random"}, .credits = 8});
  Submit(Episodes(8));
  const auto jobs = Heard<AssignJob>(kAnna);
  ASSERT_THAT(jobs, SizeIs(8));
  for (const AssignJob& job : jobs) EXPECT_EQ(job.device_index, GroupOf(job));
}

TEST_F(DeviceModelPinsTest, ARetryWaitsForItsModelAcrossARestart) {
  Joins(kAnna);
  const RunId run = Submit(Episodes(4));
  Finishes(kAnna, Assigned(kAnna));
  Says(kAnna, Turns(Assigned(kAnna), 1));
  Restart();
  Joins(kBert);
  PassWith(kBert, 2 * settings.lease);
  EXPECT_THAT(Heard<AssignJob>(kBert), IsEmpty());
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("waits for a device of model H200"));

  const WorkerId replacement("carl");
  Joins(replacement);
  for (int episode = 1; episode < 4; ++episode) Finishes(replacement, Assigned(replacement));
  EXPECT_EQ(StatusOf(run).finished_evaluations, 8);
}

TEST_F(DeviceModelPinsTest, ARetryReturnsToItsWorkerIfNoOtherHasTheModel) {
  Joins(kAnna);
  Submit(Episodes(1));
  Joins(kBert);
  const AssignJob job = Assigned(kAnna);
  Says(kAnna, JobFailed{job.job, job.fence});
  Pass(settings.retry_base);
  EXPECT_EQ(Assigned(kAnna).job, job.job);
}

TEST_F(DeviceModelPinsTest, MasksTheRestOfAGroupWhoseModelHasLeft) {
  Joins(kAnna);
  const RunId run = Submit(Episodes(4));
  Finishes(kAnna, Assigned(kAnna));
  Joins(kBert);
  PassWith(kBert, settings.device_model_wait);
  EXPECT_EQ(StatusOf(run).jobs_queued, 3);
  PassWith(kBert, settings.dead + 3 * settings.repeat);
  EXPECT_THAT(Heard<AssignJob>(kBert), IsEmpty());
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
  EXPECT_EQ(StatusOf(run).infrastructure_evaluations, 6);
}

TEST_F(DeviceModelPinsTest, KeepsEpisodesWhileTheRunIsPausedOrNoOtherModelExists) {
  Joins(kAnna);
  const RunId run = Submit(Episodes(4));
  Pass(3 * settings.device_model_wait);
  Joins(kBert);
  PassWith(kBert, settings.device_model_wait / 2);
  EXPECT_EQ(StatusOf(run).jobs_queued, 4);
  Ask(PauseRun{run});
  PassTimeoutWith(kBert);
  EXPECT_EQ(StatusOf(run).jobs_queued, 4);
}

TEST_F(DeviceModelPinsTest, JobsOfOneTenantAndTaskShareAModelAcrossARestart) {
  Joins(kAnna);
  SubmitJob();
  Evaluates(kAnna, Assigned(kAnna));
  Restart();
  Joins(kBert, 4);
  const JobId same_task = SubmitJob();
  EXPECT_THAT(Heard<AssignJob>(kBert), IsEmpty());
  EXPECT_THAT(WhyWaits(same_task), HasSubstr("waits for a device of model H200"));
  const JobId other_task = SubmitJob(1, 1);
  EXPECT_EQ(Assigned(kBert).job, other_task);
  const JobId other_tenant = SubmitJob(1, 0, "vision");
  EXPECT_EQ(Assigned(kBert).job, other_tenant);
  Joins(kAnna);
  EXPECT_EQ(Assigned(kAnna).job, same_task);
}

TEST_F(DeviceModelPinsTest, KeepsTheOrderOfJobsOnASingleModel) {
  const std::vector<JobId> jobs{SubmitJob(), SubmitJob(), SubmitJob(1, 1), SubmitJob()};
  Joins(kAnna);
  for (const JobId id : jobs) {
    const AssignJob job = Assigned(kAnna);
    EXPECT_EQ(job.job, id);
    Evaluates(kAnna, job);
  }
}

TEST_F(DeviceModelPinsTest, OnlyJobsWithoutAResultMoveToAnotherModel) {
  Joins(kAnna);
  const JobId begun = SubmitJob(2), untouched = SubmitJob(2);
  Evaluates(kAnna, Assigned(kAnna));
  Joins(kBert);
  PassTimeoutWith(kBert);
  EXPECT_EQ(Stored(begun).state, "finished");
  EXPECT_THAT(Stored(begun).problem, HasSubstr("no device of model H200 was available"));
  const auto jobs = Heard<AssignJob>(kBert);
  ASSERT_THAT(jobs, testing::Not(IsEmpty()));
  for (const AssignJob& job : jobs) EXPECT_EQ(job.job, untouched);
}

TEST_F(DeviceModelPinsTest, IgnoresALateResultFromThePreviousModel) {
  Joins(kAnna);
  const JobId id = SubmitJob(2);
  const AssignJob first = Assigned(kAnna);
  const EvaluationResult late{id, first.fence, 0, Record(first, CompileError{"no"})};
  Joins(kBert);
  while (Heard<AssignJob>(kBert).empty()) PassWith(kBert, seconds(2));
  Joins(kAnna);
  Says(kAnna, late);
  EXPECT_EQ(core->jobs().Find(id)->missing, 2u);
}

TEST_F(DeviceModelPinsTest, AReturningWorkerCannotResumeAJobOnThePreviousModel) {
  Joins(kAnna, 2);
  SubmitJob();
  const JobId second = SubmitJob();
  const AssignJob held = Heard<AssignJob>(kAnna).at(1);
  Joins(kBert);
  while (Heard<AssignJob>(kBert).empty()) PassWith(kBert, seconds(2));
  ASSERT_EQ(core->jobs().Find(second)->state, JobState::kQueued);
  Joins(kAnna, 2, {{held.job, held.fence, 0}});
  EXPECT_EQ(core->jobs().Find(second)->state, JobState::kQueued);
}

TEST_F(DeviceModelPinsTest, ForgetsAPinThatHasHadNoJobForTheGroupDeadline) {
  Joins(kAnna);
  SubmitJob();
  Evaluates(kAnna, Assigned(kAnna));
  Pass(settings.group_deadline);
  EXPECT_THAT(StoreImage(image).BeginEpoch().model_pins, SizeIs(1));
  Pass(settings.group_deadline + 2 * settings.repeat);
  EXPECT_THAT(StoreImage(image).BeginEpoch().model_pins, IsEmpty());
  Joins(kBert);
  const JobId job = SubmitJob();
  EXPECT_EQ(Assigned(kBert).job, job);
}

}  // namespace
}  // namespace warpsmith
