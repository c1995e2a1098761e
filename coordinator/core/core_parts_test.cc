// Each part of the core on its own, without the Coordinator's step around it. The other
// coordinator_*_test.cc files test how the parts work together.
#include "coordinator/core/core_parts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coordinator/core/testing.h"

namespace warpsmith {
namespace {

using std::chrono::seconds;

class PartTest : public testing::Test {
 protected:
  Worker& AddWorker(const std::string& name, uint32_t capacity = 1) {
    WorkerSaid offer{WorkerId(name), RegisterWorker{}};
    auto& registration = std::get<RegisterWorker>(offer.message);
    registration.name = name;
    registration.devices = {DeviceFacts{.kind = DeviceKind::kHost}};
    registration.policies = {"random", "grammar"};
    registration.credits = capacity;
    parts.worker_handler.On(now, offer);
    return *state.workers.Find(WorkerId(name));
  }

  TrainingRun& AddRun(RunSpec spec = RandomSpec()) {
    ++calls;
    ClientAsked asked{ClientId("client"), {calls, SubmitRun{std::to_string(calls), spec}}};
    parts.client_handler.On(now, asked);
    return state.runs.rbegin()->second;
  }

  // Assigns the worker's jobs, and returns the first one.
  Job& Assign(const Worker& worker) {
    parts.dispatcher.Dispatch(now);
    return *state.jobs.Find(state.leases.Of(worker.id).at(0));
  }

  void AddLearner() {
    LearnerSaid registration{"learner", RegisterLearner{}}, heartbeat{"learner", Heartbeat{}};
    parts.learner_handler.On(now, registration);
    parts.learner_handler.On(now, heartbeat);
  }

  void BreakStore() {
    StoreHealth health{false, "disk full"};
    outbox.On(health);
  }

  // Makes the step durable, and returns its effects of one type, including the delayed ones.
  template <typename T>
  std::vector<T> Drain() {
    std::vector<AfterStored> due = outbox.Flush();
    Effects effects = outbox.TakeEffects();
    for (const Effect& effect : effects)
      if (const auto* batch = std::get_if<StoreRecords>(&effect))
        due = outbox.On(Stored{batch->batch});
    for (AfterStored& action : due)
      if (auto* effect = std::get_if<Effect>(&action)) effects.push_back(std::move(*effect));
    std::vector<T> found;
    for (Effect& effect : effects)
      if (auto* one = std::get_if<T>(&effect)) found.push_back(std::move(*one));
    return found;
  }

  TimePoint now{};
  uint64_t calls = 0;
  CoreParts parts{{.max_failures = 2}, Snapshot{.epoch = 1, .cluster = "c"}, now};
  ClusterState& state = parts.state;
  Outbox& outbox = parts.outbox;
};

TEST_F(PartTest, OutboxReleasesActionsInOrderOnceTheirBatchIsDurable) {
  outbox.Durably(JobEndStored{JobId(1)});
  EXPECT_EQ(outbox.Flush().size(), 1u) << "nothing awaits the store";
  outbox.Put(RunDeleted{RunId(1)});
  outbox.Durably(JobEndStored{JobId(2)});
  EXPECT_TRUE(outbox.Flush().empty());
  outbox.Durably(JobEndStored{JobId(3)});
  EXPECT_TRUE(outbox.Flush().empty()) << "a step without records waits for the last batch";
  outbox.Put(RunDeleted{RunId(2)});
  outbox.Durably(JobEndStored{JobId(4)});
  EXPECT_TRUE(outbox.Flush().empty());

  const std::vector<AfterStored> due = outbox.On(Stored{1});
  ASSERT_EQ(due.size(), 2u);
  EXPECT_EQ(std::get<JobEndStored>(due[0]).job, JobId(2));
  EXPECT_EQ(std::get<JobEndStored>(due[1]).job, JobId(3));
  EXPECT_EQ(outbox.On(Stored{2}).size(), 1u);
}

TEST_F(PartTest, OutboxReportsALaggingStoreBeforeAStalledOne) {
  outbox.PutResult(RunDeleted{RunId(1)}, state.settings.max_unstored_bytes);
  EXPECT_TRUE(outbox.Defers());
  EXPECT_TRUE(outbox.Flush().empty());
  EXPECT_FALSE(outbox.StoreLags());
  state.now += state.settings.max_unstored_age;
  EXPECT_TRUE(outbox.StoreLags());
  EXPECT_FALSE(outbox.StoreStands());
  state.now += state.settings.max_store_silence;
  EXPECT_TRUE(outbox.StoreStands());
  EXPECT_TRUE(outbox.On(Stored{1}).empty());
  EXPECT_EQ(outbox.WhyNoAdmission(), "");
  EXPECT_EQ(outbox.results_deferred(), 1u);
}

TEST_F(PartTest, OutboxMergesAcknowledgementsOfConsecutiveCandidates) {
  const Worker worker{.id = WorkerId("a")};
  for (const uint32_t index : {0u, 1u, 2u, 5u})
    outbox.AcknowledgeEvaluation(worker, {JobId(1), index});
  const auto sent = Drain<SendWorker>();
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_EQ(std::get<AckEvaluation>(sent[0].message).following, 2);
  EXPECT_EQ(std::get<AckEvaluation>(sent[1].message).index, 5u);
}

TEST_F(PartTest, EligibilityPrefersAnotherWorkerAfterAFailedAttempt) {
  const Worker& first = AddWorker("a");
  AddRun();
  Job& job = Assign(first);
  job.avoid.insert(first.id);
  EXPECT_FALSE(parts.eligibility.HasRoom(first, Credit::kCommon));
  EXPECT_TRUE(parts.eligibility.MayTry(now, first, job, DeviceKind::kHost));
  const Worker& second = AddWorker("b");
  EXPECT_FALSE(parts.eligibility.MayTry(now, first, job, DeviceKind::kHost));
  EXPECT_TRUE(parts.eligibility.MayTry(now, second, job, DeviceKind::kHost));
}

TEST_F(PartTest, PeerChecksRejectVersionsThatNoLearnerCanHave) {
  AddLearner();
  const TrainingRun& run = AddRun(GrammarSpec());
  EXPECT_TRUE(parts.checks.CheckVersion(run, {.incarnation = 1, .step = 0}));
  EXPECT_FALSE(parts.checks.CheckVersion(run, {.incarnation = 2, .step = 0}));
  EXPECT_FALSE(parts.checks.CheckVersion(run, {.incarnation = 1, .step = 1}));
}

TEST_F(PartTest, WaitReasonsNameTheMissingWorkerUntilOneRegisters) {
  const TrainingRun& run = AddRun();
  ASSERT_EQ(parts.waits.WaitsOf(now, run).size(), 1u);
  EXPECT_EQ(parts.waits.WaitsOf(now, run)[0].reason, WaitReason::kWorker);
  AddWorker("a");
  EXPECT_TRUE(parts.waits.WaitsOf(now, run).empty());
  EXPECT_EQ(parts.waits.Demand(now, DeviceKind::kHost), RandomSpec().algorithm.group);
}

TEST_F(PartTest, FleetControlClosesAndReopensACordonedWorker) {
  Worker& worker = AddWorker("a");
  for (const bool lift : {false, true}) {
    CordonWorker request;
    request.worker = "a";
    request.device = -1;
    request.lift = lift;
    const auto reply = parts.fleet.AnswerTo(now, {}, request);
    EXPECT_EQ(std::get<WorkerStatus>(reply.value()).cordons.empty(), lift);
    parts.fleet.CloseDevices(now);
    EXPECT_EQ(worker.closed.empty(), lift);
  }
}

TEST_F(PartTest, RetentionDeletesAnEndedRunAfterItsPeriod) {
  state.settings.keep_runs = seconds(60);
  TrainingRun& run = AddRun();
  EXPECT_THAT(parts.retention.WhyKept(run), testing::HasSubstr("has not ended"));
  parts.lifecycle.AbandonRun(now, run, RunState::kCancelled, "");
  parts.retention.DeleteOldRuns(now + seconds(59));
  EXPECT_EQ(parts.retention.NextRunToDelete(), now + seconds(60));
  parts.retention.DeleteOldRuns(now + seconds(60));
  EXPECT_EQ(parts.retention.NextRunToDelete(), std::nullopt);
  EXPECT_EQ(Drain<StoreRecords>().at(0).records.back(), Record(RunDeleted{RunId(1), true}));
}

TEST_F(PartTest, TrainingNotifierRepeatsARunOncePerInterval) {
  AddLearner();
  TrainingRun& run = AddRun(GrammarSpec());
  EXPECT_EQ(Drain<OpenStream>().at(0).stream, "warpsmith:c:1:1");
  parts.notifier.TellLearner(now + state.settings.repeat / 2, run);
  EXPECT_TRUE(Drain<SendLearner>().empty());
  parts.notifier.TellLearner(now + state.settings.repeat, run);
  EXPECT_TRUE(std::holds_alternative<TrainRun>(Drain<SendLearner>().at(0).message));
}

TEST_F(PartTest, ConfirmationsIgnoreAnOutdatedAnswerOfTheStore) {
  TrainingRun& run = AddRun();
  run.SetState(RunState::kFinishing);
  EXPECT_FALSE(parts.confirmations.FinalsThrough(now, run));
  const uint64_t round = Drain<QueryStore>().at(0).call.id;
  StoreAnswered outdated{{round + 1, BestTable{run.id(), {}}}};
  EXPECT_EQ(parts.confirmations.On(now, outdated), nullptr);
  StoreAnswered current{{round, BestTable{run.id(), {}}}};
  EXPECT_EQ(parts.confirmations.On(now, current), &run);
  EXPECT_TRUE(parts.confirmations.FinalsThrough(now, run));
}

TEST_F(PartTest, LifecycleRetriesAFailedEpisodeAndThenGivesItUp) {
  const Worker& worker = AddWorker("a");
  AddRun(Episodes(1));
  Job& job = Assign(worker);
  parts.lifecycle.FailAttempt(now, job, "crash");
  EXPECT_EQ(job.state, JobState::kQueued);
  now = job.ready_at;
  ASSERT_EQ(&Assign(worker), &job);
  parts.lifecycle.FailAttempt(now, job, "crash");
  EXPECT_EQ(job.state, JobState::kFinished);
  EXPECT_EQ(job.masked, RandomSpec().algorithm.turns);
}

TEST_F(PartTest, DispatcherFillsEveryCreditUnlessTheStoreFails) {
  const Worker& first = AddWorker("a", 3);
  AddRun();
  parts.dispatcher.Dispatch(now);
  EXPECT_EQ(state.leases.Count(first.id), 3u);
  const Worker& second = AddWorker("b");
  BreakStore();
  parts.dispatcher.Dispatch(now);
  EXPECT_EQ(state.leases.Count(second.id), 0u);
}

TEST_F(PartTest, ResultHandlerAcceptsRetransmittedStepsOnce) {
  Worker& worker = AddWorker("a");
  AddRun();
  const Job& job = Assign(worker);
  const Fence fence = state.leases.Find(job.id)->fence;
  parts.dispatcher.SendGrant(now, {job.id, fence});
  for (int copy = 0; copy < 2; ++copy) {
    StepsDone steps{job.id, fence, 0, MakeTurns(job.task->task, 0, 1, {}, worker.offer.devices[0])};
    parts.results.OnWorker(now, worker, steps);
    EXPECT_EQ(job.done.steps, 2u);
  }
}

TEST_F(PartTest, WorkerHandlerRequeuesTheJobsOfASilentWorker) {
  const Worker& worker = AddWorker("a");
  AddRun();
  const Job& job = Assign(worker);
  ASSERT_EQ(parts.worker_handler.silence_due(), now + state.settings.dead);
  parts.worker_handler.RemoveDeadWorkers(now + state.settings.dead);
  EXPECT_TRUE(state.workers.all().empty());
  EXPECT_EQ(job.state, JobState::kQueued);
  EXPECT_EQ(job.failures, 1u);
}

TEST_F(PartTest, LearnerHandlerAdmitsALearnerOnlyAfterItsSecondMessage) {
  LearnerSaid registration{"learner", RegisterLearner{}}, heartbeat{"learner", Heartbeat{}};
  parts.learner_handler.On(now, registration);
  EXPECT_FALSE(state.learner.alive(now));
  parts.learner_handler.On(now, heartbeat);
  EXPECT_TRUE(state.learner.alive(now));
}

TEST_F(PartTest, StatusReporterHidesAnEndThatIsNotDurableWhileTheStoreLags) {
  TrainingRun& run = AddRun();
  parts.lifecycle.AbandonRun(now, run, RunState::kCancelled, "");
  EXPECT_EQ(parts.reporter.StatusToTell(now, run).state, RunState::kCancelled);
  BreakStore();
  EXPECT_EQ(parts.reporter.Cluster(now).runs.at(0).state, RunState::kFinishing);
}

TEST_F(PartTest, OperatorHandlerChangesNothingWhileTheStoreFails) {
  const TrainingRun& run = AddRun();
  parts.operator_handler.AnswerTo(now, {}, PauseRun{run.id(), true});
  EXPECT_TRUE(run.paused());
  BreakStore();
  const auto reply = parts.operator_handler.AnswerTo(now, {}, PauseRun{run.id(), false});
  EXPECT_TRUE(std::holds_alternative<RequestFailed>(reply.value()));
  EXPECT_TRUE(run.paused());
}

TEST_F(PartTest, ClientHandlerCreatesOneRunPerSubmissionKey) {
  for (const uint64_t call : {1u, 2u}) {
    ClientAsked asked{ClientId("client"), {call, SubmitRun{"key", RandomSpec()}}};
    parts.client_handler.On(now, asked);
    EXPECT_EQ(std::get<RunAccepted>(Drain<AnswerClient>().at(0).answer.reply).run, RunId(1));
  }
  EXPECT_EQ(state.runs.size(), 1u);
}

}  // namespace
}  // namespace warpsmith
