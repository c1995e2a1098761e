// Stories of lists that nobody can take, of jobs that end their workers, and of workers and devices
// that get nothing new.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;

class FleetTest : public CoordinatorTest {
 protected:
  JobId SubmitList(std::vector<std::string> candidates, const std::string& device = "auto",
                   Duration deadline = {}, const std::string& key = "e") {
    EvaluationJob body{.task = SmallSuite().tasks[0], .candidates = std::move(candidates)};
    const auto reply = Ask(SubmitEvaluation{key, std::move(body), device, deadline});
    return std::get<JobAccepted>(reply).job;
  }
  // As it is now: of a list that goes on without asking the store.
  JobStatus StatusOfJob(JobId job) {
    Do(ClientAsked{ClientId("client"), {1, GetJob{.job = job}}});
    QueryStore query = Done<QueryStore>().at(0);
    return std::get<JobStatus>(image.Query(query));
  }
  ClusterStatus Cluster() { return std::get<ClusterStatus>(Ask(GetCluster{})); }
  void Judges(const WorkerId& worker, const AssignJob& job, uint32_t index) {
    Says(worker, EvaluationResult{job.job, job.fence, index, Record(job, Correct{{}, 2})});
  }
  // A worker that dies with all that it holds, and another that comes in its place.
  WorkerId Next() { return WorkerId("life-" + std::to_string(++lives_)); }
  std::vector<AssignJob> Waits(const WorkerId& worker) {
    std::vector<AssignJob> jobs;
    for (int i = 0; i < 400 && jobs.empty(); ++i) {
      Pass(milliseconds(500));
      Says(worker, Heartbeat{});
      jobs = Heard<AssignJob>(worker);
    }
    return jobs;
  }
  // Whoever is registered falls silent for good.
  void AllDie() { Pass(settings.dead + seconds(1)); }
  int lives_ = 0;
};

// ---- cancel and deadlines

TEST_F(FleetTest, ASuiteIsCancelledWithAllThatIsAboutItAndNothingElse) {
  const std::string suite = SmallSuite().name;
  Registers(kAnna);
  const JobId leased = SubmitList({"a"}), queued = SubmitList({"b"}, "auto", {}, "second");
  const RunId run = Submit(Episodes(1));
  EvaluationJob other{.task = SmallSuite().tasks[0], .candidates = {"c"}};
  other.task.id = TaskId(suite + "_2/task");
  const JobId spared = std::get<JobAccepted>(Ask(SubmitEvaluation{"other", other})).job;
  EXPECT_EQ(Ask(CancelSuite{""}), ClientReply(SuiteCancelled{}));
  EXPECT_EQ(Ask(CancelSuite{suite}), ClientReply(SuiteCancelled{.runs = 1, .lists = 2}));
  EXPECT_EQ(Heard<CancelJob>(kAnna).at(0).job, leased);
  Restart();
  EXPECT_EQ(StatusOf(run).state, RunState::kCancelled);
  EXPECT_EQ(StatusOfJob(queued).state, "cancelled");
  EXPECT_EQ(StatusOfJob(spared).state, "leased");
}

TEST_F(FleetTest, AListThatNobodyCanTakeSaysSoCanBeCancelledAndStaysSo) {
  Registers(kAnna);  // a host
  const JobId id = SubmitList({"a"}, "cuda");
  const ClusterStatus cluster = Cluster();
  ASSERT_EQ(cluster.lists.size(), 1u);
  EXPECT_EQ(cluster.lists[0].job, id);
  EXPECT_THAT(cluster.lists[0].problem, HasSubstr("waits for a worker with a device of kind cuda"));
  const auto reply = std::get<JobStatus>(Ask(CancelEvaluation{id}));
  EXPECT_EQ(reply.state, "cancelled");
  Restart();
  EXPECT_EQ(core->jobs().counts().queued, 0);
  EXPECT_EQ(StatusOfJob(id).state, "cancelled");
  EXPECT_EQ(SubmitList({"a"}, "cuda"), id) << "also for who submits it again";
  EXPECT_TRUE(Cluster().lists.empty());
}

TEST_F(FleetTest, ACancelledListIsTakenFromItsWorkerAndKeepsWhatItHas) {
  Registers(kAnna);
  const JobId id = SubmitList({"a", "b"});
  const AssignJob job = Assigned(kAnna);
  Judges(kAnna, job, 1);
  Ask(CancelEvaluation{id});
  EXPECT_EQ(Heard<CancelJob>(kAnna).size(), 1u);
  const JobStatus status = StatusOfJob(id);
  EXPECT_TRUE(status.results.at(0).empty());
  EXPECT_EQ(status.results.at(1).size(), 1u);
  Do(ClientAsked{ClientId("client"), {1, CancelEvaluation{id}}});
  EXPECT_EQ(Done<QueryStore>().size(), 1u) << "once more: the store knows how it ended";
}

TEST_F(FleetTest, AnEpisodeIsCancelledWithItsRunOnly) {
  Registers(kAnna);
  Submit(Episodes(1));
  const auto reply = Ask(CancelEvaluation{Assigned(kAnna).job});
  EXPECT_THAT(std::get<RequestFailed>(reply).why, HasSubstr("warpsmith cancel 1"));
}

TEST_F(FleetTest, ADeadlineEndsAListWithTheReasonAlsoAfterARestart) {
  const JobId id = SubmitList({"a", "b"}, "cuda", seconds(60));
  Pass(seconds(30));
  Restart();
  Pass(seconds(29));
  EXPECT_EQ(StatusOfJob(id).state, "queued");
  Pass(seconds(2));
  const JobStatus status = StatusOfJob(id);
  EXPECT_EQ(status.state, "finished");
  EXPECT_THAT(status.problem, HasSubstr("its deadline passed: waits for a worker"));
  EXPECT_EQ(core->conservation_error(), 0);
}

TEST_F(FleetTest, WhoWaitsForTheEndOfAListCostsTheStoreNothing) {
  const JobId id = SubmitList({"a"}, "cuda");
  const auto status = std::get<JobStatus>(Ask(GetJob{.job = id, .once_ended = true}));
  EXPECT_EQ(status.state, "queued");
  EXPECT_THAT(status.problem, HasSubstr("waits for a worker"));
}

// ---- jobs that end their workers

TEST_F(FleetTest, ACandidateThatKillsItsWorkersIsFoundAmongOthersAndTheyAreJudged) {
  const JobId id = SubmitList({"fine", "poison", "fine"});
  const JobId other = SubmitList({"fine"}, "auto", {}, "other");
  int deaths = 0;
  while (core->jobs().counts().finished < 2 && deaths < 20) {
    const WorkerId worker = Next();
    Registers(worker, 8);
    for (bool alive = true; alive && core->jobs().counts().finished < 2;) {
      auto jobs = Heard<AssignJob>(worker);
      if (jobs.empty()) jobs = Waits(worker);
      ASSERT_FALSE(jobs.empty());
      for (const AssignJob& job : jobs) {
        const auto& left_out = std::get<EvaluationJob>(job.body).leave_out;
        const auto has = [&](uint32_t i) { return std::ranges::count(left_out, i) == 0; };
        // It judges the poison first, as bad luck has it.
        if (job.job == id && has(1)) alive = false;
      }
      if (!alive) break;
      for (const AssignJob& job : jobs)
        for (uint32_t i = 0; i < std::get<EvaluationJob>(job.body).candidates.size(); ++i)
          if (std::ranges::count(std::get<EvaluationJob>(job.body).leave_out, i) == 0)
            Judges(worker, job, i);
    }
    ++deaths;
    AllDie();
  }
  EXPECT_LE(deaths, 5);
  const JobStatus status = StatusOfJob(id);
  EXPECT_EQ(status.state, "finished");
  EXPECT_TRUE(IsCorrect(status.results.at(0).at(0).outcome));
  EXPECT_TRUE(IsCorrect(status.results.at(2).at(0).outcome));
  const auto* poison = std::get_if<Infrastructure>(&status.results.at(1).at(0).outcome);
  ASSERT_NE(poison, nullptr) << "nobody's fault that may be rewarded or punished";
  EXPECT_THAT(poison->detail, HasSubstr("in quarantine: 3 consecutive attempts"));
  EXPECT_THAT(poison->detail, HasSubstr("worker lost: silent"));
  ASSERT_EQ(status.failed.size(), 3u) << "the evidence";
  EXPECT_EQ(status.failed.back().candidate, 1);
  EXPECT_EQ(status.failed.front().candidate, -1);
  EXPECT_TRUE(IsCorrect(StatusOfJob(other).results.at(0).at(0).outcome));
}

TEST_F(FleetTest, OneCandidatesFailuresAreNotHeldAgainstTheNext) {
  settings.cordon.least = 0;
  Start();
  core.emplace((settings.max_failures = 5, settings), image.BeginEpoch(), now);
  Registers(kAnna);
  const JobId id = SubmitList({"a", "b"});
  AssignJob job = Assigned(kAnna);
  const auto fails = [&] {
    Says(kAnna, JobFailed{job.job, job.fence, InfrastructureKind::kInternal, "no luck"});
    job = Waits(kAnna).at(0);
  };
  for (int i = 0; i < 4; ++i) fails();
  Judges(kAnna, job, 0);
  job = Assigned(kAnna);
  fails();
  Judges(kAnna, job, 1);
  EXPECT_TRUE(IsCorrect(StatusOfJob(id).results.at(1).at(0).outcome));
}

TEST_F(FleetTest, TwoJobsThatMayBePoisonousAreNeverWithOneWorker) {
  Registers(kAnna, 8);
  SubmitList({"a"}, "auto", {}, "one");
  SubmitList({"b"}, "auto", {}, "two");
  ASSERT_EQ(Heard<AssignJob>(kAnna).size(), 2u);
  AllDie();
  Registers(kBert, 8);
  ASSERT_EQ(Heard<AssignJob>(kBert).size(), 2u) << "once may be chance";
  AllDie();
  Registers(kAnna, 8);
  auto first = Heard<AssignJob>(kAnna);
  if (first.empty()) first = Waits(kAnna);
  ASSERT_EQ(first.size(), 1u);
  Pass(seconds(3));
  Says(kAnna, Heartbeat{});
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty()) << "the other waits for its turn";
  Judges(kAnna, first[0], 0);
  EXPECT_EQ(Assigned(kAnna).job.value(), 3 - first[0].job.value());
}

// ---- workers that leave

TEST_F(FleetTest, AListsTimeRunsOnlyWhileItsLaneBringsNothing) {
  settings.job_deadline = seconds(10);
  Restart();
  Registers(kAnna, 2);
  SubmitList(std::vector<std::string>(10, "a"));
  const AssignJob moves = Assigned(kAnna);
  SubmitList({"b"}, "auto", {}, "behind");
  const AssignJob waits = Assigned(kAnna);
  const auto goes_on = [&] {
    Pass(seconds(3));
    for (const AssignJob& job : {moves, waits}) Says(kAnna, Progress{job.job, job.fence, 0});
  };
  for (uint32_t index = 0; index < 9; ++index) {
    goes_on();
    Judges(kAnna, moves, index);
  }
  for (int i = 0; i < 3; ++i) goes_on();
  EXPECT_EQ(Cluster().workers.at(0).failures, 0);
  goes_on();
  EXPECT_EQ(Cluster().workers.at(0).failures, 2) << "a word of progress alone is not enough";
}

TEST_F(FleetTest, ADrainedWorkerIsToldUntilItSaysSoAndWhatItHandsBackGoesOnWithoutBlame) {
  Registers(kAnna, 2);
  Submit(Episodes(2));
  const auto jobs = Heard<AssignJob>(kAnna);
  const auto status = std::get<WorkerStatus>(Ask(DrainWorker{"an", seconds(9)}));
  EXPECT_EQ(status.state, "leaving");
  EXPECT_EQ(Heard<Leave>(kAnna).at(0).grace, seconds(9));
  Says(kAnna, Heartbeat{});
  EXPECT_EQ(Heard<Leave>(kAnna).size(), 1u) << "a word may be lost";
  Says(kAnna, Leaving{});
  Says(kAnna, Heartbeat{});
  EXPECT_TRUE(Heard<Leave>(kAnna).empty());
  Says(kAnna, Turns(jobs[0], 1));
  Says(kAnna, JobFailed{.job = jobs[0].job, .fence = jobs[0].fence, .handed_back = true});
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
  Registers(kBert);
  const AssignJob moved = Assigned(kBert);
  EXPECT_EQ(moved.job, jobs[0].job);
  EXPECT_EQ(std::get<EpisodeJob>(moved.body).done.steps, 2u);
  EXPECT_EQ(core->jobs().Find(moved.job)->failures, 0u);
  // What it did not come to say is not held against the job either.
  Pass(settings.dead + seconds(1));
  EXPECT_EQ(core->jobs().Find(jobs[1].job)->failures, 0u);
}

TEST_F(FleetTest, ADrainThatItsWorkerHasNotHeardOutlastsItsSilenceAndARestart) {
  Registers(kAnna);
  Ask(DrainWorker{"anna", seconds(9)});
  SubmitList({"a"});
  Pass(settings.dead);
  for (const bool restarts : {false, true}) {
    if (restarts) Restart();
    EXPECT_TRUE(Cluster().workers.empty());
    Heard<Leave>(kAnna);
    Registers(kAnna);
    EXPECT_EQ(Heard<Leave>(kAnna).at(0).grace, seconds(9));
    EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
  }
  Says(kAnna, Leaving{});
  EXPECT_TRUE(image.BeginEpoch().cordons.empty());
}

TEST_F(FleetTest, TheDrainOfAWorkerThatNeverCameBackIsForgotten) {
  Registers(kAnna);
  Ask(DrainWorker{.worker = "anna"});
  Pass(settings.cordon.forget + seconds(1));
  EXPECT_TRUE(image.BeginEpoch().cordons.empty());
}

TEST_F(FleetTest, WhoIsInMoreOfAHurryDrainsAgain) {
  Registers(kAnna);
  Ask(DrainWorker{"anna", seconds(7200)});
  Says(kAnna, Leaving{});
  Heard<Leave>(kAnna);
  Ask(DrainWorker{"anna", seconds(10)});
  EXPECT_EQ(Heard<Leave>(kAnna).at(0).grace, seconds(10));
}

TEST_F(FleetTest, WhoHandsAJobBackLeavesAlsoIfItsWordOfThatWasLost) {
  Registers(kAnna);
  Submit(Episodes(1));
  const AssignJob job = Assigned(kAnna);
  Says(kAnna, JobFailed{.job = job.job, .fence = job.fence, .handed_back = true});
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
}

TEST_F(FleetTest, AGrantThatWasOnItsWayWhenItsWorkerLeftIsNotSent) {
  Registers(kAnna);
  store_works = false;
  Do(ClientAsked{ClientId("client"), {1, SubmitRun{"key", Episodes(1)}}});
  Says(kAnna, Leaving{});
  StoreCatchesUp();
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
  Registers(kBert);
  EXPECT_EQ(Heard<AssignJob>(kBert).size(), 1u);
}

TEST_F(FleetTest, AWorkerIsNamedByHowOnlyItBegins) {
  Registers(kAnna);
  Registers(WorkerId("anton"));
  const auto why = [&](const std::string& name) {
    const auto reply = Ask(DrainWorker{.worker = name});
    const auto* failed = std::get_if<RequestFailed>(&reply);
    return failed == nullptr ? std::string() : failed->why;
  };
  EXPECT_THAT(why("an"), HasSubstr("matches several workers"));
  EXPECT_THAT(why("bert"), HasSubstr("there are: anna, anton"));
  EXPECT_EQ(why("anna"), "");
}

// ---- cordons

TEST_F(FleetTest, ACordonedWorkerGetsNothingNewAlsoAfterARestartUntilItIsLifted) {
  Registers(kAnna);
  auto status = std::get<WorkerStatus>(Ask(CordonWorker{.worker = "anna", .why = "a new fan"}));
  ASSERT_EQ(status.cordons.size(), 1u);
  EXPECT_EQ(status.cordons[0].why, "a new fan");
  Restart();
  Registers(kAnna);
  const JobId id = SubmitList({"a"});
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
  EXPECT_THAT(StatusOfJob(id).problem, HasSubstr("cordoned"));
  status = std::get<WorkerStatus>(Ask(CordonWorker{.worker = "anna", .lift = true}));
  EXPECT_TRUE(status.cordons.empty());
  EXPECT_EQ(Assigned(kAnna).job, id);
  EXPECT_TRUE(image.BeginEpoch().cordons.empty());
}

TEST_F(FleetTest, OneDeviceOfAWorkerMayBeCordoned) {
  RegisterWorker offer{.name = "anna", .credits = 4};
  offer.devices.assign(2, DeviceFacts{.kind = DeviceKind::kHost});
  Says(kAnna, offer);
  const auto wrong = Ask(CordonWorker{.worker = "anna", .device = 2});
  EXPECT_THAT(std::get<RequestFailed>(wrong).why, HasSubstr("no device 2; it has 2"));
  Ask(CordonWorker{.worker = "anna", .device = 0});
  SubmitList({"a"}, "auto", {}, "one");
  SubmitList({"b"}, "auto", {}, "two");
  for (const AssignJob& job : Heard<AssignJob>(kAnna)) EXPECT_EQ(job.device_index, 1);
}

TEST_F(FleetTest, ACordonOutlivesItsWorkerIsShownAndCanBeLifted) {
  Registers(kAnna);
  Ask(CordonWorker{.worker = "anna", .why = "a new fan"});
  AllDie();
  const ClusterStatus cluster = Cluster();
  ASSERT_EQ(cluster.workers.size(), 1u);
  EXPECT_EQ(cluster.workers[0].state, "gone");
  EXPECT_EQ(cluster.workers[0].cordons.at(0).why, "a new fan");
  Ask(CordonWorker{.worker = "anna", .lift = true});
  EXPECT_TRUE(Cluster().workers.empty());
  Registers(kAnna);
  SubmitList({"a"});
  EXPECT_EQ(Heard<AssignJob>(kAnna).size(), 1u);
}

// A task whose buffers are too large fails at once, again and again, on the soundest device.
TEST_F(FleetTest, WhatATaskDoesIsNotHeldAgainstTheDevice) {
  Registers(kAnna, 4);
  Submit(Episodes(40));
  for (int i = 0; i < 8; ++i) {
    auto jobs = Heard<AssignJob>(kAnna);
    if (jobs.empty()) jobs = Waits(kAnna);
    ASSERT_FALSE(jobs.empty());
    for (const AssignJob& job : jobs)
      Says(kAnna, JobFailed{job.job, job.fence, InfrastructureKind::kOutOfMemory, "300 GB"});
  }
  EXPECT_TRUE(Cluster().workers.at(0).cordons.empty());
}

TEST_F(FleetTest, ADeviceThatLosesAllItGetsIsCordonedAndProvesItselfWithOneJob) {
  Registers(kAnna, 4);
  Submit(Episodes(40));
  for (int i = 0; i < 4; ++i) {
    const auto jobs = Heard<AssignJob>(kAnna);
    ASSERT_FALSE(jobs.empty());
    Pass(milliseconds(100));
    for (const AssignJob& job : jobs)
      Says(kAnna, JobFailed{job.job, job.fence, InfrastructureKind::kDeviceSick, "xid 79"});
  }
  Heard<AssignJob>(kAnna);
  const ClusterStatus cluster = Cluster();
  ASSERT_EQ(cluster.workers.at(0).cordons.size(), 1u);
  EXPECT_THAT(cluster.workers[0].cordons[0].why, HasSubstr("xid 79"));
  EXPECT_THAT(cluster.runs.at(0).problem, HasSubstr("cordoned"));
  EXPECT_GT(cluster.workers[0].failures, 0);
  const auto jobs = Waits(kAnna);
  ASSERT_EQ(jobs.size(), 1u) << "after a minute, one";
  Says(kAnna, Turns(jobs[0], 1));
  EXPECT_TRUE(Cluster().workers.at(0).cordons.empty());
  EXPECT_EQ(Heard<AssignJob>(kAnna).size(), 3u);
}

TEST_F(FleetTest, EachLaneIsShownWithItsJobsAndWhatItsWorkerSawLast) {
  Says(kAnna, RegisterWorker{.name = "anna", .devices = {{.uuid = "GPU-a"}, {.uuid = "GPU-b"}}});
  SubmitList({"a"});
  const GpuState hot{.uuid = "GPU-b", .slowed_by = {"hw_thermal_slowdown"}, .temperature_c = 91};
  Says(kAnna, Heartbeat{{{.uuid = "GPU-of-another"},
                         hot,
                         {.uuid = "GPU-a", .slowed_by = {std::string(1 << 20, 'x')}}}});
  EXPECT_EQ(Cluster().workers.at(0).lanes, (std::vector<LaneStatus>{{1, {}}, {0, hot}}));
  Says(kAnna, Heartbeat{});
  EXPECT_FALSE(Cluster().workers.at(0).lanes.at(1).gpu) << "nothing old is shown as new";
}

TEST_F(FleetTest, ResultsInARowAreAcknowledgedTogetherAndNoneBetweenThem) {
  const WorkerId worker = Next();
  Says(worker, RegisterWorker{.devices = {{}}});
  const JobId id = SubmitList(std::vector<std::string>(6, "a"), "auto", {}, worker.value());
  const AssignJob job = Assigned(worker);
  std::vector<Event> together;
  for (const uint32_t index : {0, 1, 2, 4})
    together.push_back(
        WorkerSaid{worker, EvaluationResult{id, job.fence, index, Record(job, Rejected{})}});
  Effects effects = core->Step(now, together);
  ASSERT_EQ(effects.size(), 1u) << "nothing is said before they are stored";
  pending.push_back(std::get<StoreRecords>(effects[0]));
  StoreCatchesUp();
  EXPECT_EQ(Heard<AckEvaluation>(worker), (std::vector<AckEvaluation>{{id, 0, 2}, {id, 4}}));
}

// ---- a fleet of several sorts

class MixedFleet : public FleetTest {
 protected:
  MixedFleet() { judges_again = true; }
  void Joins(const WorkerId& worker, std::vector<DeviceFacts> devices) {
    Says(worker,
         RegisterWorker{.devices = std::move(devices), .policies = {"random"}, .credits = 16});
  }
  ClientReply SubmitFor(DeviceFilter needs) {
    return Ask(SubmitEvaluation{"list " + std::to_string(++lists_),
                                {.task = SmallSuite().tasks[0],
                                 .candidates = {"a"},
                                 .claim = {.needs = std::move(needs)}}});
  }
  const DeviceFacts a100{.kind = DeviceKind::kCuda,
                         .name = "NVIDIA A100-SXM4-80GB",
                         .architecture = "sm_80",
                         .memory_bytes = 84'974'239'744};
  const DeviceFacts h200{.kind = DeviceKind::kCuda,
                         .name = "NVIDIA H200",
                         .uuid = "GPU-locked",
                         .architecture = "sm_90a",
                         .memory_bytes = 150'109'880'320,
                         .clock_mode = ClockMode::kLocked};
  int lists_ = 0;
};

TEST_F(MixedFleet, WhatNoDeviceWillDoForWaitsSaysWhyAndHoldsNobodyUp) {
  Joins(kAnna, {a100});
  EXPECT_THAT(std::get<RequestFailed>(SubmitFor({.model = "a\nb"})).why, HasSubstr("needs: write"));
  const std::pair<DeviceFilter, const char*> unmet[] = {
      {{.model = "A10"}, "(model A10)"},
      {{.architecture = "sm_8"}, "(architecture sm_8)"},
      {{.model = "A100", .memory_gb = 86}, "(model A100, 86 GB or more)"},
      {{.devices = 2}, "(2 or more per worker)"},
      {{.locked_clocks = true}, "(locked clocks)"}};
  for (const auto& [needs, said] : unmet)
    EXPECT_THAT(StatusOfJob(std::get<JobAccepted>(SubmitFor(needs)).job).problem, HasSubstr(said));
  const JobId met = std::get<JobAccepted>(SubmitFor({"a100 sxm4", "sm_80", 85, 1})).job;
  EXPECT_EQ(Assigned(kAnna).job, met);
}

TEST_F(MixedFleet, SendsTritonOnlyToWorkersThatHaveIt) {
  const auto submit = [&](const std::string& key) {
    const EvaluationJob job{.task = SmallSuite().tasks[0], .candidates = {"a", "import triton\n"}};
    return std::get<JobAccepted>(Ask(SubmitEvaluation{key, job})).job;
  };
  const JobId early = submit("before any worker");
  Joins(kAnna, {a100});
  EXPECT_THAT(StatusOfJob(early).problem, HasSubstr("(Triton)"));
  const JobId hopeless = submit("while no worker has it");
  EXPECT_EQ(Assigned(kAnna).job, hopeless) << "its other candidate must get a verdict";

  RunSpec spec = Episodes(1);
  spec.policy = "llm";
  spec.policy_settings = {{"form", "triton"}};
  EXPECT_TRUE(StatusOf(Submit(spec)).claim.needs.triton);

  DeviceFacts with_triton = h200;
  with_triton.triton = "3.6.0";
  Joins(kBert, {a100, with_triton});
  const AssignJob assigned = Assigned(kBert);
  EXPECT_EQ(assigned.job, early);
  EXPECT_EQ(assigned.device_index, 1);
  submit("in a mixed fleet");
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
}

TEST_F(MixedFleet, NobodySlowsDispatchDownByEverOtherNeeds) {
  JobId last;
  for (uint32_t gb = 1; gb <= 64; ++gb)
    last = std::get<JobAccepted>(SubmitFor({.memory_gb = gb})).job;
  Restart();
  EXPECT_THAT(std::get<RequestFailed>(SubmitFor({.memory_gb = 65})).why,
              HasSubstr("64 different sets of device needs"));
  Ask(CancelEvaluation{last});
  for (const uint32_t gb : {65, 1, 0})
    EXPECT_TRUE(std::holds_alternative<JobAccepted>(SubmitFor({.memory_gb = gb}))) << gb;
}

TEST_F(MixedFleet, AListGoesToTheDeviceThatWillDoAlsoAfterARestartAndAFailure) {
  SubmitFor({.architecture = "sm_90"});
  Restart();
  Joins(kAnna, {a100});
  Joins(kBert, {a100, h200});
  const AssignJob first = Assigned(kBert);
  EXPECT_EQ(first.device_index, 1);
  Says(kBert, JobFailed{first.job, first.fence});
  Pass(settings.retry_base);
  EXPECT_EQ(Assigned(kBert).device_index, 1) << "Anna is no elsewhere for it";
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
}

TEST_F(MixedFleet, ARunKeepsToItsNeedsUpToItsLastConfirmation) {
  DeviceFacts unlocked = h200;
  unlocked.uuid = "GPU-observed";
  unlocked.clock_mode = ClockMode::kObserved;
  Joins(kAnna, {unlocked});
  RunSpec spec = Episodes(1);
  spec.claim.needs.locked_clocks = true;
  const RunId run = Submit(spec);
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("(locked clocks)"));
  Joins(kBert, {a100, h200});
  const AssignJob episode = Assigned(kBert);
  EXPECT_EQ(episode.device_index, 1);
  Finishes(kBert, episode);
  EXPECT_EQ(std::get<EvaluationJob>(Assigned(kBert).body).finalist_of, run);
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
}

TEST_F(CoordinatorTest, ExtraTimeForLongRepliesPostponesBothDeadlinesOnce) {
  settings.job_deadline = seconds(60);
  settings.group_deadline = seconds(90);
  Restart();
  Registers(kAnna);
  Submit(Episodes(1));
  const AssignJob job = Assigned(kAnna);
  const auto waits = [&](int pauses) {
    for (int i = 0; i < pauses; ++i) {
      Pass(seconds(2));
      Says(kAnna, Progress{job.job, job.fence, 0, seconds(100)});
    }
  };
  waits(75);
  EXPECT_TRUE(Heard<CancelJob>(kAnna).empty());
  Says(kAnna, Turns(job, 1));
  waits(75);
  EXPECT_TRUE(Heard<CancelJob>(kAnna).empty()) << "each step gets the extra time";
  waits(6);
  EXPECT_FALSE(Heard<CancelJob>(kAnna).empty());
}

}  // namespace
}  // namespace warpsmith
