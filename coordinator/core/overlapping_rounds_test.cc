// Two validation rounds of a LoRA run that are open at once.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

class OverlappingRounds : public CoordinatorTest {
 protected:
  // Starts the rounds of steps 0 and 1. Each has two episodes, which the worker holds.
  OverlappingRounds() {
    LearnerJoins("lena");
    RunSpec spec = WithValidation(GrammarSpec(), 1);
    spec.policy = "trained_llm";
    spec.budget_evaluations = 4;
    run = Submit(spec);
    Announces(kEarlier, {});
    WorkerJoins(4, kEarlier);
    const std::vector<AssignJob> training = episodes.at(std::nullopt);
    for (const AssignJob& job : training) Finishes(kAnna, job, kEarlier);
    Announces(kLater, {kEarlier});
    LearnerSays("lena", ValidateWeights{run, kEarlier, 0, {kLater}});
    HasWeights(kLater);
  }
  void Announces(PolicyVersion newest, const std::vector<PolicyVersion>& open) {
    WeightsAnnouncement weights = Weights(run, newest);
    for (const PolicyVersion& version : open) weights.open_rounds.push_back({.version = version});
    LearnerSays("lena", weights);
  }
  void WorkerJoins(uint32_t credits, PolicyVersion version) {
    Says(kAnna, RegisterWorker{.devices = {{.kind = DeviceKind::kHost}},
                               .policies = {"trained_llm"},
                               .credits = credits});
    HasWeights(version);
  }
  // Collects the worker's new episodes by the version of their round.
  void HasWeights(PolicyVersion version) {
    Says(kAnna, WeightsInUse{run, version});
    episodes.clear();
    for (const AssignJob& job : Heard<AssignJob>(kAnna))
      episodes[std::get<EpisodeJob>(job.body).exact_version].push_back(job);
  }
  void FinishesRound(PolicyVersion version) {
    for (const AssignJob& job : episodes.at(version)) Finishes(kAnna, job, version);
  }
  // Waits until the worker has timed the kernels of both tasks again.
  void FinishesComparison() {
    for (int timed = 0, tries = 0; timed < 2; ++tries) {
      ASSERT_LT(tries, 20);
      Says(kAnna, Heartbeat{});
      LearnerSays("lena", Heartbeat{});
      Pass(seconds(1));
      for (const AssignJob& job : Heard<AssignJob>(kAnna)) {
        TimesAgain(kAnna, job);
        ++timed;
      }
    }
  }

  static constexpr PolicyVersion kEarlier{1, 0}, kLater{1, 1};
  RunId run;
  std::map<std::optional<PolicyVersion>, std::vector<AssignJob>> episodes;
};

TEST_F(OverlappingRounds, ALaterRoundThatEndsFirstCompetesWithTheEarlierOne) {
  FinishesRound(kLater);
  EXPECT_THAT(LearnerHeard<WeightsValidated>("lena"), testing::IsEmpty());
  EXPECT_EQ(StatusOf(run).validation->running->version, kEarlier);
  FinishesRound(kEarlier);
  FinishesComparison();
  // The rounds' kernels are equally good, so the earlier round stays the best.
  const WeightsValidated first{run, kEarlier, 1, true}, second{run, kLater, 2, false};
  EXPECT_THAT(LearnerHeard<WeightsValidated>("lena"), testing::ElementsAre(first, second));
  const ValidationStatus status = *StatusOf(run).validation;
  EXPECT_EQ(status.first->evaluations, 4);
  EXPECT_EQ(status.latest->evaluations, 4);
  EXPECT_EQ(status.best->number, 1U);
  EXPECT_NEAR(status.latest->estimates->gain->value, 1, 1e-9);

  // A learner that has missed both verdicts gets them in their order.
  LearnerSays("lena", ValidateWeights{run, kEarlier, 0, {kLater}});
  LearnerSays("lena", ValidateWeights{run, kLater, 1});
  EXPECT_THAT(LearnerHeard<WeightsValidated>("lena"), testing::ElementsAre(first, second));
}

TEST_F(OverlappingRounds, BothRoundsKeepTheirScoresAcrossARestart) {
  Finishes(kAnna, episodes.at(kEarlier).at(0), kEarlier);
  Finishes(kAnna, episodes.at(kLater).at(0), kLater);
  Restart();
  Heard<AssignJob>(kAnna);
  WorkerJoins(2, kLater);
  FinishesRound(kEarlier);
  FinishesRound(kLater);
  FinishesComparison();
  const ValidationStatus status = *StatusOf(run).validation;
  EXPECT_EQ(status.latest->number, 2U);
  for (const ValidationRound& round : {*status.first, *status.latest})
    EXPECT_NEAR(round.estimates.value().speedup->value, round.speedup, 1e-9);
}

TEST_F(OverlappingRounds, LostWeightsCostOnlyTheirOwnRound) {
  Announces({1, 2}, {kLater});
  std::vector<JobId> cancelled;
  for (const CancelJob& cancel : Heard<CancelJob>(kAnna)) cancelled.push_back(cancel.job);
  const std::vector<AssignJob>& lost = episodes.at(kEarlier);
  EXPECT_THAT(cancelled, testing::UnorderedElementsAre(lost.at(0).job, lost.at(1).job));
  FinishesRound(kLater);
  EXPECT_THAT(LearnerHeard<WeightsValidated>("lena"),
              testing::ElementsAre(WeightsValidated{run, kLater, 2, true}));
}

TEST_F(OverlappingRounds, ACancelledRunAbandonsBoth) {
  Ask(CancelRun{run});
  Restart();
  EXPECT_EQ(StatusOf(run).validation, ValidationStatus{});
}

}  // namespace
}  // namespace warpsmith
