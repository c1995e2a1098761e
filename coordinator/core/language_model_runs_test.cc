// Stages of a recipe, demonstrations, and runs that a failed weight update holds.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

class LanguageModelRuns : public CoordinatorTest {
 protected:
  LanguageModelRuns() {
    LearnerJoins("lena");
    Says(kAnna, RegisterWorker{.devices = {{.kind = DeviceKind::kHost}},
                               .policies = {"llm", "trained_llm"},
                               .credits = 1});
  }
  static RunSpec Stage(RunId after = {}) {
    RunSpec spec = GrammarSpec();
    spec.policy = "trained_llm";
    spec.budget_evaluations = 2;
    spec.after_run = after;
    return spec;
  }
  void PassInTouch(int count) {
    for (int i = 0; i < count; ++i) {
      Says(kAnna, Heartbeat{});
      LearnerSays("lena", Heartbeat{});
      Pass(seconds(1));
    }
  }
  bool LearnerWasToldOf(RunId run) {
    return std::ranges::any_of(LearnerHeard<TrainRun>("lena"),
                               [&](const TrainRun& order) { return order.run == run; });
  }
};

TEST_F(LanguageModelRuns, AStageStartsWhenThePreviousOneIsComplete) {
  const RunId first = Submit(Stage(), "first");
  const RunId second = Submit(Stage(first), "second");
  LearnerSays("lena", Weights(first, {1, 0}));
  Finishes(kAnna, Assigned(kAnna), {1, 0});
  PassInTouch(6);
  EXPECT_EQ(StatusOf(second).problem, "waits for its previous stage, run 1");
  EXPECT_FALSE(LearnerWasToldOf(second));
  LearnerSays("lena", Checkpoint(first, {1, 1}, {1, 0}, {0}));
  LearnerSays("lena", RunTrained{first, {1, 1}});
  PassInTouch(2);
  EXPECT_EQ(StatusOf(first).state, RunState::kComplete);
  EXPECT_TRUE(LearnerWasToldOf(second));
}

TEST_F(LanguageModelRuns, AFailedStageFailsAllLaterOnesAlsoAcrossARestart) {
  const RunId first = Submit(Stage(), "first");
  const RunId third = Submit(Stage(Submit(Stage(first), "second")), "third");
  LearnerSays("lena", RunRefused{first, "no data"});
  Restart();
  Pass(seconds(1));
  EXPECT_EQ(StatusOf(third).state, RunState::kFailed);
  EXPECT_EQ(StatusOf(third).problem,
            "an earlier stage (run 1) failed: the learner cannot train it: no data");
  EXPECT_TRUE(std::holds_alternative<RequestFailed>(Ask(SubmitRun{"fourth", Stage(RunId(9))})));
}

TEST_F(LanguageModelRuns, ARunWaitsForItsStartRunAndCannotNameItself) {
  RunSpec spec = Stage();
  spec.policy_settings["start_run"] = "1";
  EXPECT_TRUE(std::holds_alternative<RequestFailed>(Ask(SubmitRun{"itself", spec})));
  const RunId first = Submit(Stage(), "first");
  const RunId second = Submit(spec, "second");
  PassInTouch(6);
  EXPECT_EQ(StatusOf(second).problem, "waits for the final weights of run 1");
  EXPECT_FALSE(LearnerWasToldOf(second));
  Ask(CancelRun{first});
  PassInTouch(2);
  EXPECT_TRUE(LearnerWasToldOf(second));
}

TEST_F(LanguageModelRuns, ARunStartsAtTheGroupThatItsCheckpointReached) {
  const RunId run = Submit(Stage());
  WeightsAnnouncement weights = Weights(run, {1, 0});
  weights.next_group = 7;
  LearnerSays("lena", weights);
  EXPECT_EQ(std::get<EpisodeJob>(Assigned(kAnna).body).id.group, GroupId(7));
}

TEST_F(LanguageModelRuns, SettingsOfAStartRunNeedOne) {
  for (const auto& [name, value] : {std::pair("start_state", "all"), {"start_step", "3"}}) {
    RunSpec spec = Stage();
    spec.policy_settings[name] = value;
    EXPECT_THAT(std::get<RequestFailed>(Ask(SubmitRun{name, spec})).why,
                testing::HasSubstr("needs a policy.start_run"));
  }
}

TEST_F(LanguageModelRuns, AnEpisodeCarriesItsDemonstrationAndTheHistoryOnlyTheSettings) {
  RunSpec spec = Stage();
  spec.algorithm.objective = Objective::kSupervised;
  spec.baselines = {"compile", "max-autotune"};
  for (const Task* task : AllTasks(spec)) spec.demonstrations.push_back({task->id, {"kernel"}});
  const RunId run = Submit(spec);
  LearnerSays("lena", Weights(run, {1, 0}));
  const auto episode = std::get<EpisodeJob>(Assigned(kAnna).body);
  EXPECT_THAT(episode.demonstration, testing::ElementsAre("kernel"));
  EXPECT_EQ(episode.turns, 1);
  EXPECT_EQ(episode.baselines, spec.baselines);
  Do(ClientAsked{ClientId("client"), {++calls, GetHistory{run}}});
  const RunSpec shown =
      std::get<History>(image.Query(Done<QueryStore>().at(0))).spec.value_or(RunSpec{});
  EXPECT_EQ(shown.algorithm, spec.algorithm);
  EXPECT_TRUE(shown.demonstrations.empty() && AllTasks(shown).empty());
}

TEST_F(LanguageModelRuns, AFailedUpdateHoldsTheRunWithoutSpendingItsBudget) {
  settings.group_deadline = seconds(20);
  Restart();
  Says(kAnna,
       RegisterWorker{.devices = {{.kind = DeviceKind::kHost}}, .policies = {"llm"}, .credits = 1});
  RunSpec spec = Episodes(2);
  spec.policy = "llm";
  const RunId run = Submit(spec);
  for (int retry = 0; retry < 20; ++retry) {
    const AssignJob job = Assigned(kAnna);
    Says(kAnna,
         JobFailed{.job = job.job, .fence = job.fence, .detail = "HTTP 400", .weights_held = true});
    EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
    EXPECT_THAT(StatusOf(run).problem, testing::HasSubstr("failed weight update: HTTP 400"));
    PassInTouch(6);
  }
  Finishes(kAnna, Assigned(kAnna));
  Finishes(kAnna, Assigned(kAnna));
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
  EXPECT_EQ(StatusOf(run).infrastructure_evaluations, 0);
}

TEST_F(LanguageModelRuns, ARunOnConversationsHasNoEpisodesAndEndsAfterItsSteps) {
  RunSpec spec = Stage();
  spec.algorithm.objective = Objective::kSupervised;
  spec.algorithm.batch_episodes = 4;
  spec.budget_evaluations = 6;
  spec.conversations = "relative.jsonl";
  EXPECT_TRUE(std::holds_alternative<RequestFailed>(Ask(SubmitRun{"relative", spec})));
  spec.conversations = "/data/chats.parquet";
  const RunId run = Submit(spec);
  LearnerSays("lena", Weights(run, {1, 0}));
  LearnerSays("lena", Checkpoint(run, {1, 1}, {1, 0}, {}));
  PassInTouch(2);
  EXPECT_TRUE(Heard<AssignJob>(kAnna).empty());
  EXPECT_EQ(StatusOf(run).problem, "");
  EXPECT_EQ(StatusOf(run).conversations_trained, 4);
  LearnerSays("lena", Checkpoint(run, {1, 3}, {1, 1}, {}));
  EXPECT_EQ(LearnerHeard<Refused>("lena").size(), 1U) << "the budget allows two steps";
  LearnerSays("lena", Checkpoint(run, {1, 2}, {1, 1}, {}));
  LearnerSays("lena", RunTrained{run, {1, 2}});
  PassInTouch(2);
  Restart();
  EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
  EXPECT_EQ(StatusOf(run).conversations_trained, 6);
}

TEST_F(LanguageModelRuns, AnEpisodeCarriesTheFormulaAndAnotherRewardIsRefused) {
  RunSpec spec = Stage();
  spec.reward_formula = "1 + unheard";
  EXPECT_TRUE(std::holds_alternative<RequestFailed>(Ask(SubmitRun{"bad", spec})));
  spec.reward_formula = "100 + correct";
  const RunId run = Submit(spec);
  LearnerSays("lena", Weights(run, {1, 0}));
  const AssignJob job = Assigned(kAnna);
  EXPECT_EQ(std::get<EpisodeJob>(job.body).reward_formula, spec.reward_formula);
  Finishes(kAnna, job, {1, 0});  // It reports the hybrid reward.
  EXPECT_THAT(Heard<CancelJob>(kAnna).at(0).why, testing::HasSubstr("earns 10"));
  EXPECT_EQ(StatusOf(run).finished_evaluations, 0);
}

}  // namespace
}  // namespace warpsmith
