#include "coordinator/core/validation_rounds.h"

#include <gmock/gmock.h>

#include <cmath>

#include "coordinator/core/testing_story.h"
#include "coordinator/core/validation_samples.h"

namespace warpsmith {
namespace {

Step ScoredStep(Outcome outcome, double reward) {
  return warpsmith::Judged{.evaluation = {.outcome = std::move(outcome)}, .reward = reward};
}

class Rounds : public testing::Test {
 protected:
  Rounds() { line.Fork({}, 1); }
  // Plays a round of one episode at this step, as a learner with this best round asks for it.
  WeightsValidated Play(uint64_t step, uint32_t best_round, const Steps& steps,
                        int64_t masked = 0) {
    line.Advance({1, step});
    EXPECT_TRUE(rounds.Start({RunId(1), {1, step}, best_round}, line));
    rounds.AdmitGroup(1);
    rounds.Score(InRunningRound(steps));
    for (StoredSample& one : ValidationSamplesOf(InRunningRound(steps))) {
      one.sample.candidate = "kernel";
      samples[rounds.running()->number].push_back(one.sample);
    }
    if (const auto verdict = EndEpisode(masked)) return *verdict;
    const ComparedRounds with = rounds.AwaitedComparison().value_or(ComparedRounds{});
    return rounds.EndComparison(Against(with.first), Against(with.best), best_lacks_kernels);
  }
  std::optional<WeightsValidated> EndEpisode(int64_t masked = 0) {
    rounds.EndEpisode(ValidationGroup(rounds.running()->number, 0), masked);
    return rounds.CompleteWithoutComparison();
  }
  // Compares the running round with another one, as if new timings had repeated the old ones.
  PairedTotals Against(uint32_t round) {
    PairedTotals totals(episode_reward);
    for (const TimingBatch& batch :
         PlanTimings({samples[rounds.running()->number], samples[round]}, 0))
      if (timings_work) totals.Add(batch, 1, 0);
    return totals;
  }
  StepsAccepted InRunningRound(const Steps& steps) const {
    return {.id = {.group = ValidationGroup(rounds.running()->number, 0)},
            .task = TaskId("unseen/relu"),
            .steps = steps};
  }

  std::map<uint32_t, std::vector<ValidationSample>> samples;
  std::string episode_reward;
  bool timings_work = true;
  bool best_lacks_kernels = false;
  VersionLine line;
  ValidationRounds rounds{RunId(1), ValidationSettings{.fast_threshold = 1.5}};
};

TEST_F(Rounds, ScoresCoverTheEvaluationsThatAreNotMasked) {
  Play(0, 0,
       {ScoredStep(Correct{.speedup = 4}, 1.5), ScoredStep(Correct{.speedup = 1}, 1),
        ScoredStep(Correct{}, 0.5), ScoredStep(WrongOutput{}, -1), ScoredStep(Infrastructure{}, 0)},
       2);
  const ValidationRound round = *rounds.Status()->latest;
  EXPECT_EQ(round.evaluations, 4);
  EXPECT_EQ(round.masked_evaluations, 3);
  EXPECT_DOUBLE_EQ(round.mean_reward, 0.5);
  EXPECT_EQ(round.correct_rate, 0.75);
  EXPECT_EQ(round.fast_p, 1) << "the one episode counts as its best turn";
  EXPECT_DOUBLE_EQ(round.speedup, 2);
  EXPECT_DOUBLE_EQ(round.estimates->mean_reward->value, round.mean_reward);
  EXPECT_EQ(round.estimates->correct_rate->value, round.correct_rate);
  EXPECT_EQ(round.estimates->fast_p->value, round.fast_p);
  EXPECT_DOUBLE_EQ(round.estimates->speedup->value, round.speedup);
}

TEST_F(Rounds, WithAnEpisodeRewardAFailedTurnDoesNotCostTheBestCheckpoint) {
  episode_reward = "best";
  rounds = ValidationRounds(RunId(1), ValidationSettings{}, {}, {}, episode_reward);
  Play(0, 0, {ScoredStep(Correct{.speedup = 1}, 1), ScoredStep(Correct{.speedup = 1}, 1)});
  EXPECT_TRUE(
      Play(1, 1, {ScoredStep(Correct{.speedup = 4}, 1.5), ScoredStep(WrongOutput{}, -1)}).best);
}

TEST_F(Rounds, TheGainIsOverTheFirstCompleteRoundAndAnAbandonedRoundLeavesNoTrace) {
  const auto abandon = [&](uint64_t step) {
    line.Advance({1, step});
    ASSERT_TRUE(rounds.Start({RunId(1), {1, step}}, line));
    rounds.Score(InRunningRound(MakeTimedTurn("lost", 100, 100)));
    ASSERT_TRUE(rounds.Abandon());
  };
  abandon(0);
  Play(0, 0, MakeTimedTurn("first", 2, 0.5));
  Play(1, 0, MakeTimedTurn("second", 3, 0.75));
  abandon(2);
  Play(2, 0, MakeTimedTurn("third", 8, 2));
  EXPECT_FALSE(rounds.Status()->first->estimates->gain);
  const ValidationEstimates last = *rounds.Status()->latest->estimates;
  EXPECT_NEAR(last.gain->value, 4, 1e-9);
  EXPECT_NEAR(last.speedup_compile->value, 2, 1e-9);
  EXPECT_EQ(last.compile_timed_evaluations, 1);
}

TEST_F(Rounds, ARoundThatWasStartedWithoutSamplesHasNoEstimatesAndGivesNoGain) {
  line.Advance({1, 0});
  rounds = ValidationRounds(
      RunId(1), ValidationSettings{},
      {{.number = 1, .version = {1, 0}, .tasks = 1, .episodes = 1, .evaluations = 1}});
  rounds.Score(InRunningRound(MakeTimedTurn("rest", 2, 1)));
  ASSERT_TRUE(EndEpisode());
  EXPECT_FALSE(rounds.Status()->latest->estimates);
  Play(1, 0, MakeTimedTurn("second", 3, 1));
  Play(2, 0, MakeTimedTurn("third", 3, 1));
  EXPECT_TRUE(rounds.Status()->latest->estimates->speedup);
  EXPECT_FALSE(rounds.Status()->latest->estimates->gain);
}

TEST_F(Rounds, OnlyAHigherRewardOfAMostlyUnmaskedRoundReplacesTheBestCheckpoint) {
  EXPECT_FALSE(Play(0, 0, {}, 1).best);
  EXPECT_FALSE(rounds.Status()->best);
  EXPECT_TRUE(Play(1, 0, {ScoredStep(WrongOutput{}, -0.5)}).best);
  EXPECT_TRUE(Play(2, 2, {ScoredStep(Correct{}, 1)}).best);
  EXPECT_FALSE(Play(3, 3, {ScoredStep(Correct{}, 1)}).best);
  EXPECT_FALSE(Play(4, 3, {ScoredStep(Correct{}, 2)}, 2).best);
  EXPECT_EQ(rounds.Status()->best->version.step, 2U);
  // A learner that has lost its best checkpoint keeps the next one.
  EXPECT_TRUE(Play(5, 0, {ScoredStep(Correct{}, 0.5)}).best);
  EXPECT_EQ(rounds.Status()->best->version.step, 5U);
}

TEST_F(Rounds, WithoutNewTimingsTheBestCheckpointStaysUnlessItsKernelsAreLost) {
  Play(0, 0, {ScoredStep(Correct{}, 1)});
  timings_work = false;
  EXPECT_FALSE(Play(1, 1, {ScoredStep(Correct{}, 2)}).best);
  best_lacks_kernels = true;
  EXPECT_TRUE(Play(2, 1, {ScoredStep(Correct{}, 2)}).best);
}

TEST_F(Rounds, BesideTrainingARoundStartsOnEarlierWeightsButALateRequestStartsNone) {
  line.Advance({1, 7});
  const ValidateWeights request{RunId(1), {1, 4}};
  EXPECT_FALSE(rounds.Start(request, line));
  EXPECT_FALSE(rounds.Start({RunId(1), {1, 8}}, line, true));
  ASSERT_TRUE(rounds.Start(request, line, true));
  rounds.AdmitGroup(1);
  EXPECT_EQ(EndEpisode()->version, request.version);
  line.Fork({1, 7}, 2);
  line.Advance({2, 7});
  EXPECT_EQ(rounds.Answer(request, line)->round, 1U);
  EXPECT_FALSE(rounds.Start(request, line, true));
  EXPECT_FALSE(rounds.Start({RunId(1), {1, 2}}, line, true));
  EXPECT_FALSE(rounds.Answer({RunId(1), {2, 7}}, line));
}

TEST_F(Rounds, BesideTrainingARoundEndsOnlyIfTheLearnerNoLongerServesItsWeights) {
  line.Advance({1, 4});
  ASSERT_TRUE(rounds.Start({RunId(1), {1, 4}}, line, true));
  EXPECT_FALSE(rounds.AbandonIfNotServed({.version = {1, 3}}));
  EXPECT_FALSE(rounds.AbandonIfNotServed({.version = {1, 4}}));
  EXPECT_FALSE(
      rounds.AbandonIfNotServed({.version = {2, 6}, .open_rounds = {{.version = {1, 4}}}}));
  EXPECT_TRUE(rounds.AbandonIfNotServed({.version = {2, 6}}));
}

TEST_F(Rounds, ARestartedLearnerGetsTheSameVerdictUnlessItHasLostTheWeights) {
  Play(4, 0, {ScoredStep(Correct{}, 1)});
  EXPECT_FALSE(rounds.Start({RunId(1), {1, 2}}, line));
  line.Fork({1, 4}, 2);
  line.Advance({2, 4});
  EXPECT_FALSE(rounds.Start({RunId(1), {2, 4}}, line));
  EXPECT_EQ(rounds.Answer({RunId(1), {2, 4}}, line), (WeightsValidated{RunId(1), {2, 4}, 1, true}));
  line.Fork({1, 3}, 3);
  line.Advance({3, 4});
  EXPECT_FALSE(rounds.Answer({RunId(1), {3, 4}}, line));
  EXPECT_TRUE(rounds.Start({RunId(1), {3, 4}}, line));
}

class ValidatingCoordinator : public CoordinatorTest {
 protected:
  ValidatingCoordinator() { LearnerJoins("lena"); }
  void AsksForRound(RunId run, PolicyVersion version) {
    LearnerSays(learner, Weights(run, version));
    LearnerSays(learner, ValidateWeights{run, version});
  }
  // Finishes the worker's job, and returns its task.
  std::string FinishesNext(PolicyVersion version) {
    const AssignJob job = Assigned(kAnna);
    const std::string task = TaskOf(job).id.value();
    Finishes(kAnna, job, version);
    return task;
  }
  std::string Refusal(const RunSpec& spec) {
    const ClientReply reply = Ask(SubmitRun{"refused", spec});
    return std::holds_alternative<RequestFailed>(reply) ? std::get<RequestFailed>(reply).why : "";
  }
};

TEST_F(ValidatingCoordinator, ValidatesBeforeAndAfterTrainingOutsideTheBudgetAndTheStream) {
  RunSpec spec = WithValidation(GrammarSpec(), 10);
  spec.budget_evaluations = 2;
  const RunId run = Submit(spec);
  AsksForRound(run, {1, 0});
  Registers(kAnna);
  EXPECT_EQ(FinishesNext({1, 0}), "unseen/relu");
  EXPECT_TRUE(LearnerHeard<WeightsValidated>("lena").empty());
  EXPECT_EQ(FinishesNext({1, 0}), "unseen/tanh");
  EXPECT_THAT(LearnerHeard<WeightsValidated>("lena"),
              testing::ElementsAre(WeightsValidated{run, {1, 0}, 1, true}));
  EXPECT_THAT(FinishesNext({1, 0}), testing::StartsWith("small/"));
  LearnerSays("lena", Checkpoint(run, {1, 1}, {1, 0}, {0}));
  AsksForRound(run, {1, 1});
  EXPECT_EQ(StatusOf(run).state, RunState::kFinishing);
  FinishesNext({1, 1});
  FinishesNext({1, 1});
  for (int task = 0; task < 2; ++task) TimesAgain(kAnna, Assigned(kAnna));
  LearnerSays("lena", RunTrained{run, {1, 1}});
  Restart();
  const RunStatus status = StatusOf(run);
  EXPECT_EQ(status.state, RunState::kComplete);
  EXPECT_EQ(status.finished_evaluations, 2);
  EXPECT_EQ(status.trajectories_accepted, 1);
  EXPECT_EQ(status.validation->latest->version.step, 1U);
  EXPECT_EQ(status.validation->latest->evaluations, 4);
  EXPECT_EQ(image.Stream(run, 0, 10).size(), 1U);
  Do(ClientAsked{ClientId("client"), {++calls, GetHistory{run}}});
  const auto history = std::get<History>(image.Query(Done<QueryStore>().at(0)));
  EXPECT_EQ(history.validations.size(), 2U);
  EXPECT_EQ(history.evaluations.size(), 2U);
}

TEST_F(ValidatingCoordinator, ARoundResumesWithItsOwnWeightsAfterARestart) {
  const RunId run = Submit(WithValidation(GrammarSpec(), 10));
  AsksForRound(run, {1, 0});
  Registers(kAnna);
  FinishesNext({1, 0});
  Assigned(kAnna);
  Restart();
  Registers(kAnna);
  Says(kAnna, WeightsInUse{run, {1, 0}});
  const AssignJob again = Assigned(kAnna);
  EXPECT_EQ(std::get<EpisodeJob>(again.body).min_version, (PolicyVersion{1, 0}));
  Finishes(kAnna, again, {1, 0});
  EXPECT_EQ(StatusOf(run).validation->latest->evaluations, 4);
  Do(ClientAsked{ClientId("client"), {++calls, GetValidationSamples{run, 1}}});
  const auto page = std::get<ValidationSamples>(image.Query(Done<QueryStore>().at(0)));
  EXPECT_EQ(page.samples.size(), 4U);
  EXPECT_NEAR(StatusOf(run).validation->latest->estimates->speedup->value, std::sqrt(1.25), 1e-9);
}

TEST_F(ValidatingCoordinator, OnlyValidationEpisodesTimeTheBaselinesOfValidation) {
  RunSpec spec = WithValidation(GrammarSpec(), 10);
  spec.baselines = {"max-autotune"};
  spec.validation->baselines = {"compile", "max-autotune"};
  AsksForRound(Submit(spec), {1, 0});
  Registers(kAnna);
  for (const bool validates : {true, true, false}) {
    const AssignJob job = Assigned(kAnna);
    const auto& body = std::get<EpisodeJob>(job.body);
    std::vector<std::string> expected = {"max-autotune"};
    if (validates) expected.emplace_back("compile");
    EXPECT_EQ(body.baselines, expected);
    EXPECT_EQ(std::ranges::count(body.baselines, "compile"), validates ? 1 : 0);
    Finishes(kAnna, job, {1, 0});
  }
}

TEST_F(ValidatingCoordinator, ARoundIsAbandonedWithItsWeightsOrItsRun) {
  const RunId run = Submit(WithValidation(GrammarSpec(), 10));
  AsksForRound(run, {1, 0});
  Registers(kAnna);
  const AssignJob job = Assigned(kAnna);
  LearnerJoins("lars");
  EXPECT_EQ(Heard<CancelJob>(kAnna).at(0).job, job.job);
  EXPECT_FALSE(StatusOf(run).validation->running);
  AsksForRound(run, {2, 0});
  EXPECT_EQ(StatusOf(run).validation->running->number, 2U);
  Ask(CancelRun{run});
  Restart();
  EXPECT_EQ(StatusOf(run).validation, ValidationStatus{});
}

TEST_F(ValidatingCoordinator, ARunThatReachesItsTokenLimitFinishesItsRound) {
  RunSpec spec = WithValidation(GrammarSpec(), 10);
  spec.algorithm.group = 2;
  spec.limits.tokens = 5;
  const RunId run = Submit(spec);
  Registers(kAnna, 2);
  const std::vector<AssignJob> training = Heard<AssignJob>(kAnna);
  AsksForRound(run, {1, 0});
  Says(kAnna, WeightsInUse{run, {1, 0}});
  Finishes(kAnna, training.at(0));
  const auto spend = [&](const AssignJob& job, PolicyVersion version) {
    StepsDone steps = Rest(job, version);
    std::get<Generation>(steps.steps[0]).spent.tokens = 7;
    Says(kAnna, steps);
  };
  const AssignJob held_out = Assigned(kAnna);
  spend(training.at(1), {});
  spend(held_out, {1, 0});
  FinishesNext({1, 0});
  EXPECT_EQ(StatusOf(run).spent.tokens, 7);
  EXPECT_EQ(StatusOf(run).validation->latest->spent.tokens, 7);
}

TEST_F(ValidatingCoordinator, RefusesRunsThatCannotValidateOrHaveNoBestStart) {
  EXPECT_THAT(Refusal(WithValidation(RandomSpec(), 1)), testing::HasSubstr("random policy"));
  RunSpec spec = WithValidation(GrammarSpec(), 1);
  spec.device = "host";
  for (Task& task : spec.suites.back().tasks) task.host_cases.clear();
  EXPECT_THAT(Refusal(spec), testing::HasSubstr("validation: none of its tasks has a train case"));
  spec = GrammarSpec();
  spec.policy = "trained_llm";
  Submit(spec);
  spec.policy_settings["start_checkpoint"] = "best";
  EXPECT_THAT(Refusal(spec), testing::HasSubstr("best needs a policy.start_run"));
  spec.policy_settings["start_run"] = "1";
  EXPECT_THAT(Refusal(spec), testing::HasSubstr("run 1 has no validation"));
}

}  // namespace
}  // namespace warpsmith
