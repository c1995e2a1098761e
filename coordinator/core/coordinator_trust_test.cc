// Stories of workers, learners and clients who say what cannot be, or ask for too much.
#include <gmock/gmock.h>

#include <functional>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

int64_t RefusedOf(const ClusterStatus& cluster) {
  int64_t refused = 0;
  for (const WorkerStatus& worker : cluster.workers) refused += worker.refused;
  return refused;
}

class TrustTest : public CoordinatorTest {
 protected:
  AssignJob GivesAList(const WorkerId& worker) {
    const EvaluationJob body{.task = SmallSuite().tasks[0], .candidates = {"a", "b"}};
    Ask(SubmitEvaluation{"e", body, "auto"});
    return Assigned(worker);
  }
  void Judges(const WorkerId& worker, const AssignJob& job, uint32_t index, Evaluation evaluation) {
    Says(worker, EvaluationResult{job.job, job.fence, index, std::move(evaluation)});
  }
  uint32_t MissingOf(const AssignJob& job) { return core->jobs().Find(job.job)->missing; }
};

// ---- workers

TEST_F(TrustTest, AResultCountsFromAWorkerThatHadTheJobAndFromNobodyElse) {
  Registers(kAnna);
  const AssignJob job = GivesAList(kAnna);
  Registers(kBert);
  Judges(kBert, job, 0, Record(job, Correct{{}, 9}));
  EXPECT_EQ(MissingOf(job), 2u);
  EXPECT_EQ(Heard<AckEvaluation>(kBert).size(), 1u) << "it need not say that again";
  EXPECT_THAT(Heard<CancelJob>(kBert).at(0).why, HasSubstr("never assigned"));
  EXPECT_EQ(RefusedOf(core->Cluster(now)), 1);
  EXPECT_TRUE(Heard<CancelJob>(kAnna).empty()) << "whose work goes on";

  Says(kAnna, JobFailed{job.job, job.fence, InfrastructureKind::kDeviceSick, "xid 79"});
  Pass(seconds(1));
  const AssignJob again = Assigned(kBert);
  Judges(kAnna, job, 0, Record(job, Correct{{}, 2}));  // finished before it failed
  EXPECT_EQ(MissingOf(job), 1u);
  Judges(kBert, again, 1, Record(again, Correct{{}, 2}));
  EXPECT_EQ(core->jobs().counts().finished, 1);
}

TEST_F(TrustTest, AWorkerThatHoldsNothingOfAJobAnyMoreMayStillBringWhatItFinished) {
  Registers(kAnna);
  const AssignJob job = GivesAList(kAnna);
  Pass(seconds(3));
  Registers(kAnna);  // it was fenced, and holds nothing
  Judges(kAnna, job, 0, Record(job, Correct{{}, 2}));
  EXPECT_EQ(MissingOf(job), 1u);
}

// Its worker was fenced meanwhile, and dropped what it had not finished.
TEST_F(TrustTest, AfterALongOutageOfTheCoordinatorWhatWasFinishedCounts) {
  Registers(kAnna);
  const AssignJob job = GivesAList(kAnna);
  now += seconds(60);
  Restart();
  Registers(kBert);
  Judges(kBert, job, 0, Record(job, Correct{{}, 9}));
  EXPECT_EQ(MissingOf(job), 2u) << "its neighbour had nothing to do with it";
  Registers(kAnna);
  Judges(kAnna, job, 0, Record(job, Correct{{}, 2}));
  EXPECT_EQ(MissingOf(job), 1u);
  EXPECT_EQ(RefusedOf(core->Cluster(now)), 1);
}

TEST_F(TrustTest, NobodyAdoptsTheWorkOfAnotherAfterARestart) {
  Registers(kAnna);
  const AssignJob job = GivesAList(kAnna);
  const HeldLease held{job.job, job.fence, 0};
  Restart();
  Registers(kBert, 1, {held});
  EXPECT_TRUE(Heard<WelcomeWorker>(kBert).back().adopted.empty());
  Registers(kAnna, 1, {held});
  EXPECT_EQ(Heard<WelcomeWorker>(kAnna).back().adopted.size(), 1u);
}

TEST_F(TrustTest, AnEvaluationThatCannotBeIsToldToItsWorkerAndTheJobGoesElsewhere) {
  Registers(kAnna);
  const AssignJob job = GivesAList(kAnna);
  Registers(kBert);
  Evaluation forged = Record(job, Correct{{}, 2});
  std::get<Correct>(forged.outcome).speedup = 50;
  Judges(kAnna, job, 0, forged);
  const auto cancelled = Heard<CancelJob>(kAnna);
  ASSERT_EQ(cancelled.size(), 1u);
  EXPECT_THAT(cancelled[0].why, HasSubstr("a speed-up of 50 where its measurements give 2"));
  EXPECT_EQ(Heard<AckEvaluation>(kAnna).size(), 1u);
  EXPECT_EQ(MissingOf(job), 2u);
  Pass(seconds(1));
  EXPECT_EQ(Assigned(kBert).job, job.job);
}

TEST_F(TrustTest, AWorkerThatAlwaysLiesCostsAJobSoManyAttemptsAndNoMore) {
  settings.cordon.least = 0;
  Start();
  Registers(kAnna);
  AssignJob job = GivesAList(kAnna);
  // The first candidate takes all of its attempts; then each goes alone, and is in quarantine at
  // its first failure.
  const size_t attempts =
      settings.max_failures + std::get<EvaluationJob>(job.body).candidates.size() - 1;
  for (size_t i = 1; i <= attempts; ++i) {
    Evaluation forged = Record(job, Correct{{}, 2});
    forged.task = TaskId("small/other");
    Judges(kAnna, job, 0, forged);
    if (i == attempts) break;
    Pass(seconds(2));
    job = Assigned(kAnna);
  }
  Do(ClientAsked{ClientId("client"), {1, GetJob{job.job}}});
  EXPECT_EQ(core->jobs().counts().finished, 1);
}

TEST_F(TrustTest, ASpeedupThatIsNoKernelsDoingIsMaskedAndTheEpisodeGoesOn) {
  Registers(kAnna);
  const RunId run = Submit(Episodes(1));
  const AssignJob job = Assigned(kAnna);
  StepsDone said = Rest(job);
  auto& judged = std::get<Judged>(said.steps[1]);
  judged.evaluation.outcome = MeasuredOn(TaskOf(job), 1e6);
  judged.reward = 2;
  Says(kAnna, said);
  const RunStatus status = StatusOf(run);
  EXPECT_EQ(status.state, RunState::kComplete);
  EXPECT_EQ(status.infrastructure_evaluations, 1);
  EXPECT_LT(status.best_speedup, 2);
}

// ---- versions of weights

TEST_F(TrustTest, AServedModelsVersionsAreItsOwnTrainers) {
  RegisterWorker offer;
  offer.devices = {DeviceFacts{}};
  offer.devices[0].kind = DeviceKind::kHost;
  offer.policies = {"llm"};
  offer.credits = 1;
  Says(kAnna, offer);
  RunSpec served = GrammarSpec();
  served.policy = "llm";
  const RunId run = Submit(served);
  Finishes(kAnna, Heard<AssignJob>(kAnna).at(0), {1, 500});
  EXPECT_EQ(StatusOf(run).trajectories_accepted, 1);
}

TEST_F(TrustTest, ALanguageModelIsNotSampledBeforeItsLearnerHasPublishedIt) {
  LearnerJoins("lena");
  Says(kAnna,
       RegisterWorker{
           .devices = {{.kind = DeviceKind::kHost}}, .policies = {"trained_llm"}, .credits = 1});
  RunSpec spec = GrammarSpec();
  spec.policy = "trained_llm";
  const RunId run = Submit(spec);
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
  EXPECT_EQ(StatusOf(run).problem, "waits for the learner to load the model");
  EXPECT_EQ(StatusOf(run).waits.at(0).reason, WaitReason::kModelLoading);
  LearnerSays("lena", WeightsAnnouncement(Weights(run, {1, 0})));
  const AssignJob job = Heard<AssignJob>(kAnna).at(0);
  EXPECT_EQ(std::get<EpisodeJob>(job.body).min_version, (PolicyVersion{1, 0}));
}

class VersionsTest : public TrustTest {
 protected:
  VersionsTest() {
    LearnerJoins("lena");
    Registers(kAnna, 64);
    run = Submit(GrammarSpec());
    jobs = Heard<AssignJob>(kAnna);
  }
  RunId run;
  std::vector<AssignJob> jobs;
};

// One such message once kept a run waiting for weights that never came.
TEST_F(VersionsTest, NobodyWaitsForAVersionThatCannotBe) {
  for (size_t i = 0; i < 8; ++i) Finishes(kAnna, jobs.at(i));
  LearnerSays("lena", WeightsAnnouncement(Weights(run, {1, 1'000'000})));
  LearnerSays("lena", WeightsAnnouncement(Weights(run, {7, 1})));
  EXPECT_EQ(StatusOf(run).version, PolicyVersion{});
  EXPECT_TRUE(Heard<WeightsAnnouncement>(kAnna).empty());
  LearnerSays("lena", CheckpointDurable(Checkpoint(run, {1, 1'000'000}, {}, {0, 1})));
  EXPECT_EQ(StatusOf(run).version, PolicyVersion{});
  EXPECT_THAT(LearnerHeard<Refused>("lena").at(0).why, HasSubstr("no learner can have reached"));

  LearnerSays("lena", WeightsAnnouncement(Weights(run, {1, 1})));
  Says(kAnna, WeightsInUse{run, {1, 1'000'000}});
  Says(kAnna, WeightsRefused{run, {1, 1'000'000}, "too new"});
  EXPECT_EQ(RefusedOf(core->Cluster(now)), 2);
  LearnerSays("lena", CheckpointDurable(Checkpoint(run, {1, 1}, {}, {0, 1, 2, 3, 4, 5, 6, 7})));
  Says(kAnna, WeightsInUse{run, {1, 1}});
  EXPECT_EQ(StatusOf(run).version, (PolicyVersion{1, 1}));
  EXPECT_FALSE(Heard<AssignJob>(kAnna).empty()) << "the run goes on";
}

TEST_F(VersionsTest, AnEpisodeOfWeightsThatNobodyAnnouncedDoesNotCount) {
  Finishes(kAnna, jobs.at(0));
  Finishes(kAnna, jobs.at(1));
  LearnerSays("lena", WeightsAnnouncement(Weights(run, {1, 1})));
  Finishes(kAnna, jobs.at(2), {1, 2});
  EXPECT_THAT(Heard<CancelJob>(kAnna).at(0).why, HasSubstr("where the newest is 1.1"));
  EXPECT_EQ(StatusOf(run).trajectories_accepted, 2);
  Finishes(kAnna, jobs.at(3), {1, 1});
  EXPECT_EQ(StatusOf(run).trajectories_accepted, 3);
}

TEST_F(VersionsTest, AfterARestartWorkersMayKnowNewerWeightsThanTheStore) {
  Finishes(kAnna, jobs.at(0));
  LearnerSays("lena", WeightsAnnouncement(Weights(run, {1, 1})));
  const HeldLease held{jobs.at(1).job, jobs.at(1).fence, 0};
  Restart();
  Registers(kAnna, 64, {held});
  Says(kAnna, WeightsInUse{run, {1, 1}});
  AssignJob adopted = jobs.at(1);
  adopted.fence = Heard<WelcomeWorker>(kAnna).back().adopted.at(0).fence;
  Finishes(kAnna, adopted, {1, 1});
  EXPECT_EQ(StatusOf(run).trajectories_accepted, 2);
  EXPECT_EQ(RefusedOf(core->Cluster(now)), 0);
}

// ---- one learner

class OneLearnerTest : public CoordinatorTest {
 protected:
  OneLearnerTest() { LearnerJoins("lena"); }
  // For so long, each says what such a process says.
  void Live(Duration time, const std::vector<std::string>& registering) {
    for (Duration passed{}; passed < time; passed += seconds(1)) {
      Pass(seconds(1));
      if (lena_lives) LearnerSays("lena", Heartbeat{});
      for (const std::string& peer : registering) LearnerSays(peer, RegisterLearner{});
    }
  }
  bool lena_lives = true;
};

TEST_F(OneLearnerTest, ASecondIsRefusedWhileTheFirstLives) {
  LearnerSays("lola", RegisterLearner{});
  EXPECT_TRUE(LearnerHeard<Refused>("lola").empty()) << "the first may have died just now";
  Live(seconds(4), {"lola"});
  EXPECT_THAT(LearnerHeard<Refused>("lola").at(0).why, HasSubstr("another learner (lena)"));
  EXPECT_TRUE(LearnerHeard<WelcomeLearner>("lola").empty());
  EXPECT_TRUE(LearnerHeard<Refused>("lena").empty());
}

TEST_F(OneLearnerTest, ASecondTakesOverAtOnceWhereTheFirstIsNoLongerConnected) {
  lena_lives = false;
  LearnerHeard<HeartbeatReply>("lena");
  LearnerSays("lola", RegisterLearner{});
  EXPECT_EQ(LearnerHeard<HeartbeatReply>("lena").size(), 1u) << "to see whether it is there";
  Do(LearnerGone{"lena"});
  EXPECT_EQ(LearnerHeard<Unknown>("lola").size(), 1u) << "register again";
  LearnerSays("lola", RegisterLearner{});
  EXPECT_EQ(LearnerHeard<WelcomeLearner>("lola").at(0).incarnation, 2u);
  LearnerSays("lola", Heartbeat{});
  LearnerSays("lena", Heartbeat{});  // it was only slow
  EXPECT_EQ(LearnerHeard<Refused>("lena").size(), 1u);
}

TEST_F(OneLearnerTest, ASecondTakesOverFromOneThatHangs) {
  lena_lives = false;
  Live(settings.dead + seconds(1), {"lola"});
  EXPECT_TRUE(LearnerHeard<Refused>("lola").empty());
  EXPECT_FALSE(LearnerHeard<WelcomeLearner>("lola").empty());
}

TEST_F(OneLearnerTest, ALearnerWhoseCheckpointsAreAheadOfTheStoreIsToldWhatToDo) {
  const RunId run = Submit(GrammarSpec());
  RegisterLearner registration;
  registration.runs = {{run, {}, {1, 40}}};
  Do(LearnerGone{"lena"});
  LearnerSays("lola", registration);
  EXPECT_THAT(LearnerHeard<Refused>("lola").at(0).why, HasSubstr("newer than a restored backup"));
  registration.runs = {{run, {.below = 16}, {1, 0}}};
  LearnerSays("lucy", registration);
  EXPECT_THAT(LearnerHeard<Refused>("lucy").at(0).why, HasSubstr("newer than a restored backup"));
}

// ---- clients

TEST_F(CoordinatorTest, SubmissionsThatHaveNotEndedAreBoundedAndItIsSaidWhatToDo) {
  settings.max_submitted_bytes = 3 << 20;
  Restart();
  EvaluationJob body{.task = SmallSuite().tasks[0], .candidates = {std::string(1 << 20, 'x')}};
  Ask(SubmitEvaluation{"one", body, "auto"});
  Restart();  // what is queued is held again
  Ask(SubmitEvaluation{"two", body, "auto"});
  const auto refused = std::get<RequestFailed>(Ask(SubmitEvaluation{"three", body, "auto"}));
  EXPECT_EQ(refused.code, ToString(ErrorCode::kExhausted));
  EXPECT_THAT(refused.why, HasSubstr("submit it again when some have ended"));
  EXPECT_TRUE(std::holds_alternative<JobAccepted>(Ask(SubmitEvaluation{"two", body, "auto"})));
  Registers(kAnna);
  const AssignJob job = Assigned(kAnna);
  Says(kAnna, EvaluationResult{job.job, job.fence, 0, Record(job, Correct{})});
  EXPECT_TRUE(std::holds_alternative<JobAccepted>(Ask(SubmitEvaluation{"three", body, "auto"})));
}

}  // namespace
}  // namespace warpsmith
