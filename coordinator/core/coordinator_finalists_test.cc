// Stories of a run's finalists: its best candidates, judged again once the budget is spent.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

const WorkerId kCarl("carl");

class FinalistsTest : public CoordinatorTest {
 protected:
  FinalistsTest() { judges_again = true; }

  static DeviceFacts Gpu(const std::string& uuid, const std::string& model = "H200") {
    return {.kind = DeviceKind::kCuda, .name = model, .uuid = uuid};
  }
  void Joins(const WorkerId& worker, std::vector<DeviceFacts> devices) {
    RegisterWorker offer;
    offer.devices = std::move(devices);
    offer.policies = {"random", "grammar"};
    offer.credits = 1;
    Says(worker, offer);
  }
  // A run of one episode, whose last candidate is its best, judged on a device of this worker.
  RunId Searches(const WorkerId& worker, int candidates = 2) {
    RunSpec spec = Episodes(1);
    spec.algorithm.turns = candidates;
    spec.budget_evaluations = candidates;
    const RunId run = Submit(spec);
    Finishes(worker, Assigned(worker));
    return run;
  }
  void Judges(const WorkerId& worker, const AssignJob& job, Outcome outcome) {
    const Evaluation evaluation = Record(job, std::move(outcome), Depth::kConfirm);
    Says(worker, EvaluationResult{job.job, job.fence, 0, evaluation});
  }
  BestRow BestOf(RunId run) {
    QueryStore query{ClientId("c"), {1, GetBest{run}}, {}, "", ""};
    query.status.run = run;
    return std::get<BestTable>(image.Query(query)).rows.at(0);
  }
  static std::string TextOf(const AssignJob& job) {
    return std::get<EvaluationJob>(job.body).candidates.at(0);
  }
};

TEST_F(FinalistsTest, ARunIsCompleteOnceItsBestKernelWasJudgedAgain) {
  Joins(kAnna, {{.name = "a CPU"}});
  const RunId run = Submit(Episodes(1));
  const AssignJob episode = Assigned(kAnna);
  Says(kAnna, Leaving{});
  Finishes(kAnna, episode);
  Pass(settings.dead);
  EXPECT_EQ(StatusOf(run).state, RunState::kFinishing);
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("waits for a worker with a device of kind host"));
  RegisterWorker offer;
  offer.devices = {{.name = "a CPU"}};
  offer.credits = 1;
  Says(kBert, offer);
  const AssignJob job = Assigned(kBert);
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("confirming its best kernels"));
  const auto& list = std::get<EvaluationJob>(job.body);
  EXPECT_EQ(list.finalist_of, run);
  EXPECT_EQ(list.candidates, (std::vector<std::string>{"candidate 1"}));
  EXPECT_EQ(list.seed, 0u) << "a fresh one";
  EXPECT_GE(list.depth, Depth::kMeasure);
  store_works = false;
  Judges(kBert, job, Correct{{}, 1.1});
  EXPECT_TRUE(Heard<AckEvaluation>(kBert).empty());
  StoreCatchesUp();
  EXPECT_EQ(Heard<AckEvaluation>(kBert).size(), 1u);
  const RunStatus status = StatusOf(run);
  EXPECT_EQ(status.state, RunState::kComplete);
  EXPECT_EQ(status.problem, "");
  EXPECT_EQ(status.admitted_evaluations, 2);
  EXPECT_EQ(status.finished_evaluations, 2) << "it costs none of the budget";
  EXPECT_EQ(SpeedupOf(BestOf(run).confirmation->outcome), 1.1);
  Restart();
  EXPECT_EQ(StatusOf(run).best_speedup, 1.1) << "its screening gave 1.25";
  EXPECT_TRUE(StatusOf(run).best_is_confirmed);
}

TEST_F(FinalistsTest, AConfirmedKernelIsOnTheLeaderboardAlsoWhenItsRunIsDeleted) {
  Joins(kAnna, {Gpu("one")});
  const RunId run = Searches(kAnna);
  const AssignJob job = Assigned(kAnna);
  const std::string task = TaskOf(job).id.value();
  Judges(kAnna, job, Correct{{}, 1.2});
  EXPECT_EQ(std::get<RunStatus>(Ask(DeleteRun{run})).state, RunState::kComplete);
  const QueryStore query{ClientId("c"), {1, GetLeaderboard{task}}, {}, "", ""};
  const auto found = std::get<Leaderboard>(image.Query(query));
  ASSERT_EQ(found.boards.size(), 1u);
  EXPECT_EQ(found.boards[0].device, "H200");
  const RankedKernel& first = found.boards[0].kernels.at(0);
  EXPECT_EQ(first.candidate, TextOf(job));
  EXPECT_EQ(first.run, run);
  EXPECT_EQ(first.run_name, "first");
  EXPECT_EQ(first.policy.kind, "random");
  EXPECT_EQ(first.tenant, "default");
}

TEST_F(FinalistsTest, AnotherDeviceOfTheSameModelConfirms) {
  Joins(kAnna, {Gpu("one")});
  const RunId run = Searches(kAnna);
  const AssignJob here = Assigned(kAnna);  // nobody else is there
  Says(kAnna, JobFailed{here.job, here.fence, InfrastructureKind::kInternal, "a hiccup"});
  Joins(kBert, {Gpu("two", "A100")});
  Registers(WorkerId("dora"));
  Joins(kCarl, {Gpu("one-a", "A100"), Gpu("three")});
  Pass(seconds(1));
  const AssignJob job = Assigned(kCarl);
  EXPECT_EQ(job.device_index, 1);
  Judges(kCarl, job, Correct{{}, 1.2});
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
}

TEST_F(FinalistsTest, TheSameDeviceMustDoWhileNobodyHasAnotherThatIsAlive) {
  Joins(kAnna, {Gpu("one")});
  Joins(kBert, {Gpu("two")});
  Says(kBert, Leaving{});
  const RunId run = Searches(kAnna);
  Judges(kAnna, Assigned(kAnna), Correct{{}, 1.2});
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
}

TEST_F(FinalistsTest, NobodyWaitsForAWorkerThatSaysItHoldsNothing) {
  Joins(kAnna, {Gpu("one")});
  RegisterWorker idle;
  idle.devices = {Gpu("two")};
  idle.credits = 0;
  Says(kBert, idle);
  const RunId run = Searches(kAnna);
  auto jobs = Heard<AssignJob>(kAnna);
  const WorkerId& judge = jobs.empty() ? kBert : kAnna;
  if (jobs.empty()) jobs = Heard<AssignJob>(kBert);
  ASSERT_EQ(jobs.size(), 1u);
  Judges(judge, jobs[0], Correct{{}, 1.2});
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
}

TEST_F(FinalistsTest, AWorkerThatDiesWhileItJudgesIsReplacedByTheOneThatIsLeft) {
  Joins(kAnna, {Gpu("one")});
  Joins(kBert, {Gpu("two")});
  const RunId run = Searches(kAnna);
  const AssignJob lost = Assigned(kBert);
  for (int i = 0; i < 5; ++i) {
    Pass(seconds(3));
    Says(kAnna, Heartbeat{});
  }
  const AssignJob again = Assigned(kAnna);
  EXPECT_EQ(again.job, lost.job);
  Judges(kAnna, again, Correct{{}, 1.2});
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
  EXPECT_EQ(core->conservation_error(), 0);
}

TEST_F(FinalistsTest, ARestartLosesNoFinalistAndChoosesNoneTwice) {
  Joins(kAnna, {Gpu("one")});
  const RunId run = Searches(kAnna);
  const AssignJob job = Assigned(kAnna);
  Heard<WelcomeWorker>(kAnna);
  Restart();
  EXPECT_EQ(StatusOf(run).state, RunState::kFinishing);
  RegisterWorker offer;
  offer.devices = {Gpu("one")};
  offer.credits = 8;
  offer.held = {{job.job, job.fence}};
  Says(kAnna, offer);
  AssignJob adopted = job;
  adopted.fence = Heard<WelcomeWorker>(kAnna).at(0).adopted.at(0).fence;
  Pass(seconds(2));
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
  Judges(kAnna, adopted, Correct{{}, 1.2});
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
}

TEST_F(FinalistsTest, ARestartBeforeTheStoreHasSaidWhoIsNextAsksItAgain) {
  Joins(kAnna, {Gpu("one")});
  const RunId run = Submit(Episodes(1));
  const AssignJob episode = Assigned(kAnna);
  store_works = false;
  Finishes(kAnna, episode);
  MakeDurable();  // and nobody hears of it
  store_works = true;
  Restart();
  EXPECT_EQ(StatusOf(run).state, RunState::kFinishing);
  Joins(kAnna, {Gpu("one")});
  Pass(seconds(1));
  Judges(kAnna, Assigned(kAnna), Correct{{}, 1.2});
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
}

TEST_F(FinalistsTest, WhereAKernelDoesNotSurviveTheNextBestTakesItsPlaceAndTheRunSaysSo) {
  Joins(kAnna, {Gpu("one")});
  const RunId run = Searches(kAnna, 4);
  const AssignJob first = Assigned(kAnna);
  EXPECT_EQ(TextOf(first), "candidate 3");
  Judges(kAnna, first, WrongOutput{});
  const AssignJob second = Assigned(kAnna);
  EXPECT_EQ(TextOf(second), "candidate 2");
  Judges(kAnna, second, Correct{{}, 1.1});
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("wrong_output in its confirmation"));
  EXPECT_EQ(BestOf(run).candidate, "candidate 2");
  EXPECT_EQ(SpeedupOf(BestOf(run).confirmation->outcome), 1.1);
  Restart();
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("wrong_output in its confirmation"));
}

TEST_F(FinalistsTest, ThreeTriesAreEnough) {
  Joins(kAnna, {Gpu("one")});
  const RunId run = Searches(kAnna, 6);
  for (const char* text : {"candidate 5", "candidate 4", "candidate 3"}) {
    const AssignJob job = Assigned(kAnna);
    EXPECT_EQ(TextOf(job), text);
    Judges(kAnna, job, Nondeterministic{"y"});
  }
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
  EXPECT_EQ(BestOf(run).confirmation->outcome, Outcome(Nondeterministic{"y"}));
}

TEST_F(FinalistsTest, TroubleOfMachinesIsTriedAgainAndThenSaidInPlaceOfAConfirmation) {
  Joins(kAnna, {Gpu("one")});
  const RunId run = Searches(kAnna);
  for (uint32_t i = 0; i < settings.max_failures; ++i) {
    Judges(kAnna, Assigned(kAnna), Infrastructure{InfrastructureKind::kTooNoisy, "a busy machine"});
    for (int wait = 0; wait < 3; ++wait) {
      Pass(seconds(2));
      Says(kAnna, Heartbeat{});
    }
  }
  const RunStatus status = StatusOf(run);
  EXPECT_EQ(status.state, RunState::kComplete);
  EXPECT_EQ(status.infrastructure_evaluations, 0) << "the run's own were all judged";
  const auto why = std::get<Infrastructure>(BestOf(run).confirmation->outcome);
  EXPECT_EQ(why.kind, InfrastructureKind::kTooNoisy);
  EXPECT_THAT(why.detail, HasSubstr("a busy machine"));
  EXPECT_EQ(BestOf(run).candidate, "candidate 1");
}

TEST_F(FinalistsTest, NobodyWaitsForEverForADeviceThatIsGone) {
  Joins(kAnna, {Gpu("one")});
  Joins(kBert, {Gpu("two", "A100")});
  Says(kBert, Leaving{});
  const RunId run = Searches(kAnna);
  Says(kAnna, Leaving{});
  Joins(kCarl, {Gpu("three", "A100")});
  Pass(settings.group_deadline + seconds(1));
  EXPECT_TRUE(Heard<AssignJob>(kCarl).empty()) << "its figure would be another one";
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
  EXPECT_TRUE(IsInfrastructure(BestOf(run).confirmation->outcome));
}

TEST_F(FinalistsTest, CancellingARunCancelsItsLeasedConfirmations) {
  Joins(kAnna, {Gpu("one")});
  const RunId run = Searches(kAnna, 4);
  const AssignJob job = Assigned(kAnna);
  EXPECT_THAT(std::get<RequestFailed>(Ask(CancelEvaluation{job.job})).why, HasSubstr("cancel 1"));
  EXPECT_EQ(std::get<RunStatus>(Ask(CancelRun{run})).state, RunState::kCancelled);
  EXPECT_EQ(Heard<CancelJob>(kAnna).size(), 1u);
  EXPECT_EQ(core->jobs().counts().queued + core->jobs().counts().leased, 0);
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
  EXPECT_EQ(BestOf(run).candidate, "candidate 3");
  EXPECT_FALSE(BestOf(run).confirmation);
  EXPECT_TRUE(std::holds_alternative<RunStatus>(Ask(DeleteRun{run})));
}

TEST_F(FinalistsTest, AConfirmationThatWaitsWhenItsRunIsCancelledDoesNotBegin) {
  Joins(kAnna, {Gpu("one")});
  const RunId run = Searches(kAnna, 4);
  const AssignJob job = Assigned(kAnna);
  Says(kAnna, JobFailed{job.job, job.fence, InfrastructureKind::kTooNoisy, "a busy machine"});
  Ask(CancelRun{run});
  Pass(seconds(60));
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
  EXPECT_EQ(core->jobs().counts().queued, 0);
}

TEST_F(FinalistsTest, ALearningRunIsJudgedAgainWhileItsLastBatchIsTrained) {
  LearnerJoins("lena");
  Joins(kAnna, {Gpu("one")});
  RunSpec spec = GrammarSpec();
  spec.budget_evaluations = 2;
  const RunId run = Submit(spec);
  Finishes(kAnna, Assigned(kAnna));
  const AssignJob job = Assigned(kAnna);
  EXPECT_EQ(std::get<EvaluationJob>(job.body).finalist_of, run);
  LearnerSays("lena", CheckpointDurable(Checkpoint(run, {1, 1}, {}, {0})));
  LearnerSays("lena", RunTrained{run, {1, 1}});
  EXPECT_EQ(StatusOf(run).state, RunState::kFinishing);
  Judges(kAnna, job, Correct{{}, 1.2});
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
}

TEST_F(FinalistsTest, NobodyElseNamesFinalists) {
  EvaluationJob body{.task = SmallSuite().tasks[0], .candidates = {"a"}, .finalist_of = RunId(7)};
  const auto failed = std::get<RequestFailed>(Ask(SubmitEvaluation{"e", body, "auto"}));
  EXPECT_THAT(failed.why, HasSubstr("finalist_of: leave it out"));
}

}  // namespace
}  // namespace warpsmith
