// Stories of one worker: registration, leases, episodes, evaluation jobs, the end.
#include "worker/core/testing_story.h"

namespace warpsmith {
namespace {

// ---- registration

TEST_F(WorkerStory, RegistersAgainUntilItIsWelcome) {
  EXPECT_EQ(Sent<RegisterWorker>().size(), 1u);
  Pass(20s);
  size_t tries = Sent<RegisterWorker>().size();
  EXPECT_GE(tries, 4u);
  EXPECT_LE(tries, 10u) << "the delays grow";
  Welcome();
  EXPECT_TRUE(core_.registered());
  size_t before = Sent<RegisterWorker>().size();
  Pass(3s);
  EXPECT_EQ(Sent<RegisterWorker>().size(), before);
  EXPECT_GE(Sent<Heartbeat>().size(), 3u);
}

TEST_F(WorkerStory, StopsWhenItIsRefused) {
  Hear(Refused{"its name is taken"});
  ASSERT_TRUE(exit_);
  EXPECT_EQ(exit_->status, 2);
  EXPECT_NE(exit_->why.find("is taken"), std::string::npos);
  EXPECT_TRUE(core_.Step(now_ + 1h, TimePassed{}).empty());
}

TEST_F(WorkerStory, NamesWhatItHoldsWhenTheCoordinatorRestarted) {
  Welcome();
  Assign(5, Rollout(0, 2));
  Hear(HeartbeatReply{.epoch = 2});
  auto registered = Sent<RegisterWorker>();
  ASSERT_EQ(registered.size(), 2u);
  ASSERT_EQ(registered[1].held.size(), 1u);
  EXPECT_EQ(registered[1].held[0], (HeldLease{JobId(5), {1, 1}}));

  Welcome({{JobId(5), {2, 2}}}, 2);
  PolicyActs();
  Judge(CorrectAt(2));
  Pass(1s);
  auto progress = Sent<Progress>();
  ASSERT_FALSE(progress.empty());
  EXPECT_EQ(progress.back().fence, (Fence{2, 2})) << "the job goes on under its new fence";
}

TEST(WorkerLanes, AHeldJobIsNamedWithItsLane) {
  WorkerCoreOptions options;
  options.devices = {DeviceFacts{}, DeviceFacts{}};
  options.policies = {"random"};
  WorkerCore core(options);
  TimePoint now{};
  core.Step(now, Started{});
  core.Step(now, Heard{WelcomeWorker{.epoch = 1, .heartbeat = 1s, .lease = 10s}});
  core.Step(now, Heard{TaskGiven{1, {}, 1}});
  core.Step(now, Heard{AssignJob{.job = JobId(1),
                                 .fence = {1, 1},
                                 .device_index = 1,
                                 .total_deadline = 100s,
                                 .body = EvaluationJob{.candidates = {"a"}},
                                 .task = 1}});
  std::vector<HeldLease> held;
  for (const auto& effect : core.Step(now, Heard{Unknown{}}))
    if (const auto* send = std::get_if<SendMessage>(&effect))
      if (const auto* offer = std::get_if<RegisterWorker>(&send->message)) held = offer->held;
  EXPECT_EQ(held, (std::vector<HeldLease>{{JobId(1), {1, 1}, 1}}));
}

TEST_F(WorkerStory, DropsAHeldJobThatIsNotAdopted) {
  Welcome();
  Assign(5, Rollout(0, 1));
  Hear(Unknown{});
  Welcome({}, 2);
  EXPECT_EQ(core_.jobs(), 0u);
  PolicyActs();
  EXPECT_TRUE(evaluate_.empty()) << "the policy's late answer is ignored";
}

TEST_F(WorkerStory, ASecondWelcomeDoesNotDropAJobGrantedSince) {
  Pass(2s);
  Welcome();
  Assign(5, Rollout(0, 1));
  Welcome();
  EXPECT_EQ(core_.jobs(), 1u);
}

TEST_F(WorkerStory, FencesItselfAndOffersWhatItHadFinished) {
  Welcome();
  Assign(5, Rollout(0, 1));
  Assign(6, Rollout(1, 1));
  PolicyActs();
  PolicyActs();
  Judge(CorrectAt(2));  // episode 0 is finished, 1 still runs
  Pass(11s);
  EXPECT_FALSE(core_.registered());
  EXPECT_EQ(core_.jobs(), 1u);
  ASSERT_EQ(Sent<RegisterWorker>().back().held.size(), 1u);
  EXPECT_EQ(Sent<RegisterWorker>().back().held[0].job, JobId(5));
  Judge(CorrectAt(2));  // too late: nobody waits for it

  sent_.clear();
  Welcome({{JobId(5), {2, 2}}}, 2);
  ASSERT_EQ(Sent<StepsDone>().size(), 1u);
  EXPECT_EQ(Sent<StepsDone>()[0].fence, (Fence{2, 2}));
  EXPECT_TRUE(Sent<StepsDone>()[0].ended);
  Acknowledge(5, 2, true);
  EXPECT_EQ(core_.spooled(), 0u);
  EXPECT_EQ(core_.jobs(), 0u);
}

// ---- rollouts

TEST_F(WorkerStory, RunsEpisodesSideBySide) {
  Welcome();
  for (uint32_t episode : {0, 1, 2}) Assign(5 + episode, Rollout(episode, 2));
  EXPECT_EQ(asked_.size(), 3u) << "all are asked for at once";
  EXPECT_EQ(Told<GiveTask>().size(), 1u) << "a task goes to the policy once";
  EXPECT_EQ(Told<OpenEpisode>().size(), 3u);
  for (int i = 0; i < 3; ++i) PolicyActs();
  EXPECT_EQ(evaluate_.size(), 3u);
  Judge(CorrectAt(2));
  ASSERT_EQ(asked_.size(), 1u) << "the first to be judged goes on while others wait";
  EXPECT_EQ(std::get<AskMove>(asked_[0]).seed, MixSeed({77, 0, 1}));
  const auto told = Told<TellSteps>();
  ASSERT_EQ(told.size(), 1u) << "only what is new to the policy";
  ASSERT_EQ(told[0].steps.size(), 1u);
  EXPECT_DOUBLE_EQ(std::get<Judged>(told[0].steps[0]).reward,
                   Reward(RewardKind::kHybrid, CorrectAt(2)));
}

TEST_F(WorkerStory, ATaskIsAskedForOnceAndAgainUntilItComes) {
  Welcome();
  for (uint64_t id : {5, 6})
    Hear(AssignJob{.job = JobId(id),
                   .fence = {1, 1},
                   .total_deadline = 1000s,
                   .body = Rollout(static_cast<uint32_t>(id), 1),
                   .task = 12});
  EXPECT_EQ(Sent<AskTask>().size(), 1u);
  EXPECT_TRUE(asked_.empty());
  PassInTouch(3s);
  EXPECT_GE(Sent<AskTask>().size(), 2u);
  Hear(TaskGiven{12, Task{.id = TaskId("s/other")}, 99});
  EXPECT_TRUE(asked_.empty()) << "another life's coordinator gave that number to another task";
  Hear(TaskGiven{12, Task{.id = TaskId("s/t")}, 1});
  EXPECT_EQ(asked_.size(), 2u);
}

// Its task had a number that means another one now.
TEST_F(WorkerStory, AGrantOfAnEarlierLifeThatWasLongOnItsWayIsIgnored) {
  Welcome({}, 2);
  Hear(TaskGiven{1, Task{.id = TaskId("s/t")}, 2});
  Hear(AssignJob{
      .job = JobId(5), .fence = {1, 1}, .total_deadline = 1000s, .body = Rollout(4, 1), .task = 1});
  EXPECT_TRUE(asked_.empty());
}

TEST_F(WorkerStory, ReportsEachStepWhenItEndsUntilItIsAcknowledged) {
  Welcome();
  Assign(5, Rollout(4, 2));
  PolicyActs();
  ASSERT_EQ(StepsOf(5).size(), 1u) << "before its candidate is judged";
  Judge(CompileError{"no"});
  PolicyActs();
  Judge(CorrectAt(4));
  const Steps steps = StepsOf(5);
  ASSERT_EQ(steps.size(), 4u);
  EXPECT_LT(std::get<Judged>(steps[1]).reward, 0);
  EXPECT_DOUBLE_EQ(std::get<Judged>(steps[3]).reward, Reward(RewardKind::kHybrid, CorrectAt(4)));
  EXPECT_TRUE(Sent<StepsDone>().back().ended);
  EXPECT_EQ(Sent<StepsDone>().back().finished_at_ms, 5);
  EXPECT_EQ(Told<CloseEpisode>().size(), 1u);
  EXPECT_EQ(core_.jobs(), 1u) << "held until acknowledged";
  Acknowledge(5, 3);
  sent_.clear();
  PassInTouch(3s);
  ASSERT_GE(Sent<StepsDone>().size(), 1u) << "sent again";
  EXPECT_EQ(Sent<StepsDone>()[0].first, 3u) << "but not what is durable";
  Acknowledge(5, 4, true);
  EXPECT_EQ(core_.jobs(), 0u);
  sent_.clear();
  PassInTouch(9s);
  EXPECT_TRUE(Sent<StepsDone>().empty());
}

TEST_F(WorkerStory, GoesOnWithAnEpisodeThatBeganElsewhere) {
  Welcome();
  EpisodeJob job = Rollout(0, 3);
  const Steps before = {Generation{.next = Candidate{"first"}},
                        Judged{.evaluation = {.outcome = CorrectAt(2)}, .reward = 1},
                        Generation{.next = Candidate{"second"}}};
  for (const auto& step : before) Count(step, job.done);
  Assign(5, job);
  EXPECT_TRUE(asked_.empty()) << "the policy must know what happened";
  ASSERT_EQ(Sent<AskSteps>().size(), 1u);
  Hear(StepsPage{job.id, 0, {before[0], before[1]}});
  ASSERT_EQ(Sent<AskSteps>().size(), 2u);
  EXPECT_EQ(Sent<AskSteps>()[1].first, 2u);
  Hear(StepsPage{job.id, 0, {before[0], before[1]}});  // late
  Hear(StepsPage{job.id, 2, {before[2]}});
  ASSERT_EQ(evaluate_.size(), 1u) << "its last candidate was never judged";
  EXPECT_EQ(evaluate_[0].candidate, "second");
  Judge(CorrectAt(3));
  ASSERT_EQ(Sent<StepsDone>().size(), 1u);
  EXPECT_EQ(Sent<StepsDone>()[0].first, 3u);
  ASSERT_EQ(asked_.size(), 1u);
  EXPECT_EQ(std::get<AskMove>(asked_[0]).seed, MixSeed({77, 0, 2}));
  Steps told;
  for (const TellSteps& some : Told<TellSteps>())
    told.insert(told.end(), some.steps.begin(), some.steps.end());
  ASSERT_EQ(told.size(), 4u);
  EXPECT_EQ(Steps(told.begin(), told.begin() + 3), before);
}

TEST_F(WorkerStory, APolicyMayEndAnEpisodeAndCallTools) {
  Welcome();
  Assign(5, Rollout(0, 3));
  PolicyAnswers({.next = ToolRequest{"budget", ""}});
  PolicyAnswers({.next = ToolRequest{"crystal ball", ""}});
  PolicyAnswers({.next = EpisodeOver{}});
  const Steps steps = StepsOf(5);
  ASSERT_EQ(steps.size(), 5u);
  EXPECT_EQ(std::get<ToolCall>(steps[1]).result, "3 of 3 submissions and 999 steps are left");
  EXPECT_TRUE(std::get<ToolCall>(steps[3]).failed);
  EXPECT_TRUE(Sent<StepsDone>().back().ended);
  EXPECT_TRUE(evaluate_.empty());
  const auto told = Told<TellSteps>();
  ASSERT_EQ(told.size(), 2u) << "what a tool answers";
}

TEST_F(WorkerStory, AGenerationThatIsTooLargeForAStepEndsItsEpisodeAndSaysSo) {
  Welcome();
  Assign(5, Rollout(0, 3));
  Generation large{.next = Candidate{"text"}};
  large.prompt.resize(kMaxStepBytes / sizeof(int32_t) + 1);
  PolicyAnswers(std::move(large));
  const Steps steps = StepsOf(5);
  ASSERT_EQ(steps.size(), 2u);
  EXPECT_NE(std::get<Generation>(steps[0]).text.find("a step may have 16 MiB"), std::string::npos);
  EXPECT_EQ(std::get<Generation>(steps[0]).unusable, SetAsideReason::kOversizedReply);
  EXPECT_TRUE(
      std::holds_alternative<Infrastructure>(std::get<Judged>(steps[1]).evaluation.outcome));
  EXPECT_TRUE(Sent<StepsDone>().back().ended);
}

TEST_F(WorkerStory, AnEpisodeEndsWhenItHasAsManyStepsAsOneMayHave) {
  Welcome();
  EpisodeJob job = Rollout(0, kMaxSteps);
  job.done = {.steps = kMaxSteps - 2, .generations = 499, .evaluations = 499};
  Assign(5, job);
  Steps before(kMaxSteps - 2, Judged{.evaluation = {.outcome = CorrectAt(2)}});
  Hear(StepsPage{job.id, 0, before});
  PolicyActs();
  Judge(CorrectAt(2));
  EXPECT_TRUE(Sent<StepsDone>().back().ended) << "no turn fits any more";
  EXPECT_TRUE(asked_.empty());
}

TEST_F(WorkerStory, TriesInfrastructureOnceMoreThenMasksTheTurn) {
  Welcome();
  Assign(5, Rollout(0, 4));
  PolicyActs();
  std::string text = evaluate_.front().candidate;
  Judge(Infrastructure{InfrastructureKind::kTooNoisy, "noise"});
  ASSERT_EQ(evaluate_.size(), 1u);
  EXPECT_EQ(evaluate_.front().candidate, text);
  EXPECT_EQ(StepsOf(5).size(), 1u);
  Judge(Infrastructure{InfrastructureKind::kTooNoisy, "noise"});
  const Steps steps = StepsOf(5);
  ASSERT_EQ(steps.size(), 2u);
  EXPECT_EQ(std::get<Judged>(steps[1]).reward, 0);
  EXPECT_TRUE(IsInfrastructure(std::get<Judged>(steps[1]).evaluation.outcome));
  EXPECT_TRUE(Sent<StepsDone>().back().ended);
}

TEST_F(WorkerStory, AGoodSecondTryCounts) {
  Welcome();
  Assign(5, Rollout(0, 1));
  PolicyActs();
  Judge(Infrastructure{InfrastructureKind::kInternal, "hiccup"});
  Judge(CorrectAt(2));
  ASSERT_EQ(StepsOf(5).size(), 2u);
  EXPECT_DOUBLE_EQ(std::get<Judged>(StepsOf(5)[1]).reward,
                   Reward(RewardKind::kHybrid, CorrectAt(2)));
}

TEST_F(WorkerStory, FailsTheJobWhenItsDeviceIsGoneAfterSendingWhatIsFinished) {
  Welcome();
  Assign(5, Rollout(0, 2));
  PolicyActs();
  Judge(CorrectAt(2));
  PolicyActs();
  Judge(Infrastructure{InfrastructureKind::kDeviceLost, "fell off the bus"});
  Judge(Infrastructure{InfrastructureKind::kDeviceLost, "fell off the bus"});
  auto failed = Sent<JobFailed>();
  ASSERT_EQ(failed.size(), 1u);
  EXPECT_EQ(failed[0].job, JobId(5));
  EXPECT_EQ(StepsOf(5).size(), 3u);
  EXPECT_TRUE(std::holds_alternative<JobFailed>(sent_.back())) << "the steps went first";
  EXPECT_EQ(core_.jobs(), 0u);
}

TEST_F(WorkerStory, LeavesWhenJobAfterJobIsLostToItsDevices) {
  Welcome();
  for (uint64_t id = 1; id <= 5; ++id) {
    Assign(id, Rollout(0, 1));
    PolicyActs();
    Judge(Infrastructure{InfrastructureKind::kDeviceSick, "xid 79"});
    Judge(Infrastructure{InfrastructureKind::kDeviceSick, "xid 79"});
  }
  EXPECT_EQ(Sent<JobFailed>().size(), 5u);
  EXPECT_EQ(Sent<Leaving>().size(), 1u);
  ASSERT_TRUE(exit_);
  EXPECT_EQ(exit_->status, 3);
}

TEST_F(WorkerStory, ACancelledJobIsForgotten) {
  Welcome();
  Assign(5, Rollout(0, 1));
  Hear(CancelJob{JobId(5), {1, 7}});
  EXPECT_EQ(core_.jobs(), 1u) << "another attempt's cancel";
  Hear(CancelJob{JobId(5), {1, 1}});
  EXPECT_EQ(core_.jobs(), 0u);
  PolicyActs();
  EXPECT_TRUE(evaluate_.empty());
}

TEST_F(WorkerStory, ACopyOfAGrantChangesNothingANewFenceStartsOver) {
  Welcome();
  Assign(5, Rollout(0, 1));
  PolicyActs();
  Assign(5, Rollout(0, 1));
  EXPECT_EQ(evaluate_.size(), 1u);
  EXPECT_TRUE(asked_.empty());
  sent_.clear();
  Assign(5, Rollout(0, 1), 2);
  Judge(CorrectAt(2));  // of the old attempt
  EXPECT_TRUE(Sent<StepsDone>().empty());
  PolicyActs();
  Judge(CorrectAt(2));
  ASSERT_EQ(StepsOf(5).size(), 2u);
  EXPECT_EQ(Sent<StepsDone>()[0].fence, (Fence{1, 2}));
}

TEST_F(WorkerStory, IgnoresADuplicateGrantOfAnEpisodeThatItDropped) {
  Welcome();
  Assign(5, Rollout(0, 1));
  Hear(CancelJob{JobId(5), {1, 1}});
  Assign(5, Rollout(0, 1));
  EXPECT_EQ(core_.jobs(), 0u);
  Assign(5, Rollout(0, 1), 2);
  EXPECT_EQ(core_.jobs(), 1u);
}

TEST_F(WorkerStory, AJobPastItsTotalDeadlineFails) {
  Welcome();
  Assign(5, Rollout(0, 1));
  for (int i = 0; i < 250; ++i) {
    Pass(4s);
    Hear(HeartbeatReply{1});
  }
  ASSERT_EQ(Sent<JobFailed>().size(), 1u);
  EXPECT_NE(Sent<JobFailed>()[0].detail.find("deadline"), std::string::npos);
}

TEST_F(WorkerStory, AListsTimeRunsOnlyWhileItsLaneAnswersNothing) {
  Welcome();
  for (uint64_t id = 1; id <= 8; ++id) Assign(id, EvaluationJob{.candidates = {"a", "b"}});
  for (int i = 0; i < 15; ++i) {
    PassInTouch(300s);
    Judge(CorrectAt(2));
  }
  EXPECT_TRUE(Sent<JobFailed>().empty());
  PassInTouch(1000s);
  ASSERT_EQ(Sent<JobFailed>().size(), 1u);
  EXPECT_NE(Sent<JobFailed>()[0].detail.find("deadline"), std::string::npos);
}

TEST_F(WorkerStory, RefusesWhatItCannotDo) {
  Welcome();
  EpisodeJob job = Rollout(0, 1);
  job.policy.kind = "decoder";
  Assign(5, job);
  ASSERT_EQ(Sent<JobFailed>().size(), 1u);
  Hear(AssignJob{.job = JobId(6),
                 .fence = {1, 1},
                 .device_index = 3,
                 .total_deadline = 9s,
                 .body = Rollout(0, 1)});
  ASSERT_EQ(Sent<JobFailed>().size(), 2u);
  EXPECT_EQ(Sent<JobFailed>()[1].kind, InfrastructureKind::kDeviceLost);
}

// ---- evaluation jobs

TEST_F(WorkerStory, JudgesAListOfCandidates) {
  Welcome();
  EvaluationJob job{.candidates = std::vector<std::string>(20, "text")};
  Assign(5, job);
  EXPECT_EQ(evaluate_.size(), 8u) << "a bounded window";
  for (int i = 0; i < 20; ++i) Judge(CorrectAt(2));
  auto results = Sent<EvaluationResult>();
  ASSERT_EQ(results.size(), 20u);
  std::set<uint32_t> seen;
  for (const auto& result : results) seen.insert(result.index);
  EXPECT_EQ(seen.size(), 20u);
  for (uint32_t i = 0; i < 20; ++i) Hear(AckEvaluation{JobId(5), i});
  EXPECT_EQ(core_.jobs(), 0u);
}

TEST_F(WorkerStory, WhoAsksForProfilesHasOneOfEachCandidate) {
  Welcome();
  Assign(5, EvaluationJob{.candidates = {"a", "b"}, .profile = true});
  Assign(6, EvaluationJob{.candidates = {"c"}});
  ASSERT_EQ(evaluate_.size(), 3u);
  for (const Evaluate& one : evaluate_) EXPECT_EQ(one.profile, one.candidate != "c");
}

TEST_F(WorkerStory, JobsTakeTurnsAtTheLane) {
  Welcome();
  Assign(5, EvaluationJob{.candidates = std::vector<std::string>(20, "five")});
  Assign(6, EvaluationJob{.candidates = std::vector<std::string>(20, "six")});
  int six = 0;
  for (int i = 0; i < 16; ++i) {
    six += evaluate_.front().candidate == "six";
    Judge(CorrectAt(2));
  }
  EXPECT_GE(six, 4) << "a job does not stand still behind another";
}

TEST_F(WorkerStory, TheLaneIsBusyWithWorkThatWasDropped) {
  Welcome();
  Assign(5, EvaluationJob{.candidates = std::vector<std::string>(20, "five")});
  Hear(CancelJob{JobId(5), {1, 1}});
  Assign(6, EvaluationJob{.candidates = {"six"}});
  EXPECT_EQ(evaluate_.size(), 8u);
  Judge(CorrectAt(2));
  EXPECT_EQ(evaluate_.back().candidate, "six");
  EXPECT_TRUE(Sent<EvaluationResult>().empty());
}

TEST_F(WorkerStory, ARetryReplacesAnInfrastructureResultAndKeepsAVerdict) {
  Welcome();
  Assign(5, EvaluationJob{.candidates = {"a", "b"}});
  Judge(CorrectAt(2));
  for (int i = 0; i < 2; ++i) Judge(Infrastructure{InfrastructureKind::kTooNoisy, ""});
  EXPECT_EQ(core_.spooled(), 2u);
  Assign(5, EvaluationJob{.candidates = {"a", "b"}}, 2);
  ASSERT_EQ(evaluate_.size(), 1u);
  EXPECT_EQ(evaluate_.front().candidate, "b");
  sent_.clear();
  Judge(CorrectAt(3));
  ASSERT_EQ(Sent<EvaluationResult>().size(), 1u);
  EXPECT_DOUBLE_EQ(SpeedupOf(Sent<EvaluationResult>()[0].evaluation.outcome), 3);
}

TEST_F(WorkerStory, AnEvaluationThatStaysInfrastructureIsReportedAsThat) {
  Welcome();
  Assign(5, EvaluationJob{.candidates = {"text"}});
  Judge(Infrastructure{InfrastructureKind::kTooNoisy, ""});
  Judge(Infrastructure{InfrastructureKind::kTooNoisy, ""});
  ASSERT_EQ(Sent<EvaluationResult>().size(), 1u);
  EXPECT_TRUE(IsInfrastructure(Sent<EvaluationResult>()[0].evaluation.outcome));
}

// ---- bounds and leaving

TEST_F(WorkerStory, ProgressIsBounded) {
  Welcome();
  Assign(5, EvaluationJob{.candidates = std::vector<std::string>(17, "text")});
  for (int i = 0; i < 16; ++i) Judge(CorrectAt(2));
  EXPECT_EQ(Sent<Progress>().size(), 1u);
  Pass(1s);
  ASSERT_EQ(Sent<Progress>().size(), 2u);
  EXPECT_EQ(Sent<Progress>()[1].evaluations, 16u);
  Judge(CorrectAt(2));
  Pass(1s);
  EXPECT_EQ(Sent<Progress>().size(), 2u) << "the last result says it all";
}

// The first evaluation of a task can take longer than a lease: the oracle looks at the task first.
TEST_F(WorkerStory, ALongEvaluationRenewsItsLeaseUntilItsLaneHangs) {
  Welcome();
  Assign(5, EvaluationJob{.candidates = {"a"}});
  Assign(6, EvaluationJob{.candidates = {"b"}});
  PassInTouch(60s);
  std::map<JobId, int> said;
  for (const Progress& progress : Sent<Progress>()) ++said[progress.job];
  for (uint64_t id : {5, 6}) {
    EXPECT_GE(said[JobId(id)], 60 / 10) << "one a lease time at least";
    EXPECT_LE(said[JobId(id)], 60) << "and not without end";
  }
  Judge(CorrectAt(2));  // the lane moves: the other goes on
  PassInTouch(350s);
  sent_.clear();
  PassInTouch(5s);
  EXPECT_FALSE(Sent<Progress>().empty());
  PassInTouch(20s);
  sent_.clear();
  PassInTouch(60s);
  EXPECT_TRUE(Sent<Progress>().empty()) << "past every limit of its supervisor it hangs";
}

TEST_F(WorkerStory, AJobThatCannotEvenBeginRenewsNothing) {
  Welcome();
  EpisodeJob job = Rollout(0, 1);
  job.min_version = {1, 1};
  Assign(5, job);  // and no weights are announced
  PassInTouch(60s);
  EXPECT_TRUE(Sent<Progress>().empty());
}

TEST_F(WorkerStory, AQuestionThatThePolicyThinksAboutRenewsTheLeasesOfAllThatWaitForIt) {
  Welcome();
  Assign(5, Rollout(0, 1));
  Assign(6, Rollout(1, 1));
  PassInTouch(60s);
  std::map<JobId, int> said;
  for (const Progress& progress : Sent<Progress>()) ++said[progress.job];
  EXPECT_GE(said[JobId(5)], 6);
  EXPECT_GE(said[JobId(6)], 6);
  PassInTouch(360s);
  sent_.clear();
  PassInTouch(60s);
  EXPECT_TRUE(Sent<Progress>().empty());
}

TEST(WorkerSpoolLimit, AFullSpoolHoldsNewTurnsBack) {
  WorkerCoreOptions options;
  options.devices = {DeviceFacts{}};
  options.policies = {"random"};
  options.spool_limit = 1;
  WorkerCore core(options);
  TimePoint now{};
  core.Step(now, Started{});
  core.Step(now, Heard{WelcomeWorker{.epoch = 1, .heartbeat = 1s, .lease = 10s}});
  core.Step(now, Heard{TaskGiven{1, {}, 1}});
  auto effects = core.Step(now, Heard{AssignJob{.job = JobId(1),
                                                .fence = {1, 1},
                                                .total_deadline = 100s,
                                                .body = EvaluationJob{.candidates = {"a"}},
                                                .task = 1}});
  uint64_t id = 0;
  for (auto& e : effects)
    if (auto* ev = std::get_if<Evaluate>(&e)) id = ev->id;
  ASSERT_NE(id, 0u);
  core.Step(now, Evaluated{.id = id, .evaluation = {.outcome = CorrectAt(2)}});
  ASSERT_EQ(core.spooled(), 1u);
  auto begins = [](const WorkerEffects& all) {
    return std::any_of(all.begin(), all.end(),
                       [](const auto& e) { return std::holds_alternative<Evaluate>(e); });
  };
  EXPECT_FALSE(begins(core.Step(now, Heard{AssignJob{.job = JobId(2),
                                                     .fence = {1, 1},
                                                     .total_deadline = 100s,
                                                     .body = EvaluationJob{.candidates = {"b"}},
                                                     .task = 1}})));
  EXPECT_TRUE(begins(core.Step(now, Heard{AckEvaluation{JobId(1), 0}})));
}

TEST_F(WorkerStory, OneMessageAcknowledgesSeveralResults) {
  Welcome();
  Assign(5, EvaluationJob{.candidates = {"a", "b", "c", "d"}});
  while (!evaluate_.empty()) Judge(CorrectAt(2));
  Happens(DrainRequested{60s});
  Hear(AckEvaluation{JobId(5), 0, 2});
  EXPECT_FALSE(exit_) << "the last one is not among them";
  Hear(AckEvaluation{JobId(5), 3});
  EXPECT_TRUE(exit_);
}

TEST_F(WorkerStory, DrainsByFinishingWhatItHolds) {
  Welcome();
  Assign(5, Rollout(0, 1));
  PolicyActs();
  Happens(DrainRequested{60s});
  EXPECT_EQ(Sent<Leaving>().size(), 1u);
  Assign(6, Rollout(0, 1));
  ASSERT_EQ(Sent<JobFailed>().size(), 1u);
  EXPECT_EQ(Sent<JobFailed>()[0].kind, InfrastructureKind::kWorkerLost);
  Judge(CorrectAt(2));
  EXPECT_FALSE(exit_) << "the result is not acknowledged yet";
  Acknowledge(5, 2, true);
  ASSERT_TRUE(exit_);
  EXPECT_EQ(exit_->status, 0);
}

TEST_F(WorkerStory, WhoDrainsEndsAnEvaluationAndHandsItsEpisodeBackOnceThatIsDurable) {
  Welcome();
  Assign(5, Rollout(0, 3));
  PolicyActs();
  Hear(Leave{60s});
  EXPECT_EQ(Sent<Leaving>().size(), 1u);
  Judge(CorrectAt(2));
  EXPECT_TRUE(asked_.empty()) << "no new turn begins";
  EXPECT_TRUE(Sent<JobFailed>().empty()) << "its steps are on their way";
  Hear(Leave{60s});
  EXPECT_EQ(Sent<Leaving>().size(), 2u) << "the coordinator has not heard";
  Acknowledge(5, 2);
  ASSERT_EQ(Sent<JobFailed>().size(), 1u);
  EXPECT_TRUE(Sent<JobFailed>()[0].handed_back);
  ASSERT_TRUE(exit_);
  EXPECT_EQ(exit_->status, 0);
}

TEST_F(WorkerStory, WhoDrainsHandsBackTheCandidatesThatItHasNotBegun) {
  Welcome();
  EvaluationJob list{.candidates = std::vector<std::string>(20, "candidate")};
  list.leave_out = {0};
  Assign(5, std::move(list));
  const size_t begun = evaluate_.size();
  EXPECT_LT(begun, 19u);
  Happens(DrainRequested{60s});
  while (!evaluate_.empty()) Judge(CorrectAt(2));
  const auto results = Sent<EvaluationResult>();
  ASSERT_EQ(results.size(), begun);
  EXPECT_EQ(results[0].index, 1u) << "the first was left out";
  EXPECT_TRUE(Sent<JobFailed>().empty());
  for (const EvaluationResult& result : results) Hear(AckEvaluation{JobId(5), result.index});
  EXPECT_EQ(Sent<JobFailed>().size(), 1u);
  EXPECT_TRUE(exit_);
}

TEST_F(WorkerStory, HandsBackWhatItCannotFinishWithinTheGrace) {
  Welcome();
  Assign(5, Rollout(0, 1));
  Happens(DrainRequested{5s});
  Pass(6s);
  ASSERT_EQ(Sent<JobFailed>().size(), 1u);
  EXPECT_EQ(Sent<JobFailed>()[0].job, JobId(5));
  ASSERT_TRUE(exit_);
  EXPECT_EQ(exit_->status, 0);
}

TEST(WorkerDeterminism, TheSameEventsGiveTheSameEffects) {
  auto play = [] {
    WorkerCoreOptions options;
    options.devices = {DeviceFacts{}};
    options.policies = {"random"};
    WorkerCore core(options);
    WorkerEffects all;
    TimePoint now{};
    Random random(11);
    std::vector<uint64_t> open;
    std::vector<uint64_t> asks;
    auto step = [&](WorkerEvent event) {
      for (auto& effect : core.Step(now, std::move(event))) {
        if (auto* e = std::get_if<Evaluate>(&effect)) open.push_back(e->id);
        if (auto* a = std::get_if<AskPolicy>(&effect)) {
          if (const auto* ask = std::get_if<AskMove>(&a->message)) asks.push_back(ask->id);
        }
        if (auto* e = std::get_if<Evaluate>(&effect))
          e->task = nullptr;  // another object each time
        all.push_back(std::move(effect));
      }
    };
    step(Started{});
    step(Heard{WelcomeWorker{.epoch = 1, .heartbeat = 1s, .lease = 10s}});
    for (uint64_t id = 1; id < 40; ++id) {
      const EpisodeJob job{
          .id = {RunId(1), GroupId(id), 0}, .policy = {"random", {}}, .turns = 3, .seed = id};
      step(Heard{TaskGiven{1, {}, 1}});
      step(Heard{AssignJob{
          .job = JobId(id), .fence = {1, 1}, .total_deadline = 50s, .body = job, .task = 1}});
      for (int i = 0; i < 12; ++i) {
        now += std::chrono::milliseconds(random.Below(300));
        if (!asks.empty()) {
          const Move move{.id = asks.back(), .generation = {.next = Candidate{"text"}}};
          asks.pop_back();
          step(PolicyReplied{move});
        }
        if (!open.empty()) {
          size_t pick = random.Below(open.size());
          uint64_t chosen = open[pick];
          open.erase(open.begin() + static_cast<std::ptrdiff_t>(pick));
          Outcome outcome = random.Chance(0.2)
                                ? Outcome(Infrastructure{InfrastructureKind::kTooNoisy, ""})
                                : CorrectAt(2);
          step(Evaluated{.id = chosen, .evaluation = {.outcome = outcome}});
        }
        if (random.Chance(0.1)) step(Heard{Unknown{}});
        if (random.Chance(0.5)) {
          step(Heard{WelcomeWorker{.epoch = 1, .heartbeat = 1s, .lease = 10s}});
        }
      }
    }
    return all;
  };
  WorkerEffects first = play();
  EXPECT_GT(first.size(), 500u);
  EXPECT_EQ(first, play());
}

}  // namespace
}  // namespace warpsmith
