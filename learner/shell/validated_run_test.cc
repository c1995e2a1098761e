// The learner with a run that has validation.
#include <gmock/gmock.h>

#include "common/model/runs/policy_kind.h"
#include "learner/shell/kept_checkpoints.h"
#include "learner/shell/testing_story.h"

namespace warpsmith {
namespace {

class ValidatedRun : public testing::Test, public LearnerStory {
 protected:
  ValidatedRun() {
    spec.validation = ValidationSettings{.every_steps = 2};
    spec.validation_suites = {"unseen"};
  }
  ValidateWeights LastRequest() {
    EXPECT_TRUE(Passes());
    const auto requests = Heard<ValidateWeights>();
    return requests.empty() ? ValidateWeights{} : requests.back();
  }
  void Validate(PolicyVersion version, uint32_t round, bool best) {
    EXPECT_EQ(LastRequest().version, version);
    Tell(WeightsValidated{run, version, round, best});
    EXPECT_TRUE(Passes());
  }
  std::string BestWeights() {
    const auto path = WeightsOfChoice(folder.path(), {.run = run, .best = true});
    return path ? ReadFile(*path).value_or("unreadable") : "none";
  }
};

TEST_F(ValidatedRun, WaitsForEachRoundAndKeepsTheBestCheckpointBeyondPruning) {
  WorkersFinishGroups(14);
  EXPECT_EQ(LastRequest(), (ValidateWeights{run, {1, 0}, 0}));
  EXPECT_TRUE(reports.empty());
  Validate({1, 0}, 1, true);
  EXPECT_EQ(BestWeights(), "start\n");
  EXPECT_EQ(reports.size(), 2U);
  const std::string second = WeightsOf({1, 2});
  Validate({1, 2}, 2, true);
  Validate({1, 4}, 3, false);
  Validate({1, 6}, 4, false);
  RunCloses();
  EXPECT_EQ(LastRequest(), (ValidateWeights{run, {1, 7}, 2}));
  EXPECT_FALSE(trained_version);
  Validate({1, 7}, 5, false);
  EXPECT_EQ(trained_version, (PolicyVersion{1, 7}));
  EXPECT_EQ(WeightsOf({1, 2}), "none");
  EXPECT_EQ(BestWeights(), second);
  EXPECT_FALSE(std::filesystem::exists(RunFolder() / "best/1.0.safetensors"));
}

TEST_F(ValidatedRun, ARestartedLearnerAsksAgainAndIgnoresAVerdictOnOtherWeights) {
  WorkersFinishGroups(6);
  Validate({1, 0}, 1, true);
  LearnerStarts();
  EXPECT_EQ(LastRequest(), (ValidateWeights{run, {2, 2}, 1}));
  Tell(WeightsValidated{run, {1, 0}, 1, true});
  ASSERT_TRUE(Passes());
  EXPECT_EQ(WeightsOf({2, 3}), "none");
  Validate({2, 2}, 2, true);
  EXPECT_EQ(BestWeights(), WeightsOf({2, 2}));
  EXPECT_NE(WeightsOf({2, 3}), "none");
}

TEST_F(ValidatedRun, PublishesTheVersionOfAnEmptyLastBatchForItsLastRound) {
  Validate({1, 0}, 1, true);
  WorkersFinishGroups(2);
  trajectories.push_back(Encode(EpisodeOf(run, groups, 0, {})));  // It has no peer.
  Publish({{"", 4, trajectories.back()}});
  RunCloses();
  EXPECT_EQ(LastRequest().version, (PolicyVersion{1, 2}));
  EXPECT_EQ(Heard<WeightsAnnouncement>().back().version, (PolicyVersion{1, 2}));
}

TEST_F(ValidatedRun, WaitsWhileItCannotKeepTheBestCheckpoint) {
  WorkersFinishGroups(2);
  ASSERT_TRUE(Passes());
  const auto best = CheckpointFolder::BestOf(RunFolder());
  std::filesystem::remove(best);
  Validate({1, 0}, 1, true);
  EXPECT_TRUE(reports.empty());
  ASSERT_FALSE(Heard<RunWaits>().empty());
  EXPECT_THAT(Heard<RunWaits>().back().why, testing::HasSubstr("cannot keep the best checkpoint"));
  std::filesystem::create_directory(best);
  Validate({1, 0}, 1, true);
  EXPECT_EQ(BestWeights(), "start\n");
  EXPECT_EQ(reports.size(), 1U);
}

class ValidatedAdapter : public ValidatedRun {
 protected:
  ValidatedAdapter() { spec.policy = kTrainedLlm; }
  // Returns the digest of what a puller would download, or "none".
  std::string Served(PolicyVersion version) {
    const auto published = weights.Ask(run, version);
    return published ? published->digests.sha256 : "none";
  }
  std::vector<PolicyVersion> AnnouncedRounds() {
    const WeightsAnnouncement announced = Heard<WeightsAnnouncement>().back();
    std::vector<PolicyVersion> versions;
    for (const ValidatedWeights& round : announced.open_rounds) versions.push_back(round.version);
    return versions;
  }
};

TEST_F(ValidatedAdapter, TrainsOnDuringTwoRoundsUntilAThirdIsDue) {
  WorkersFinishGroups(14);
  EXPECT_EQ(LastRequest(), (ValidateWeights{run, {1, 0}, 0, {{1, 2}}}));
  EXPECT_EQ(reports.size(), 4U);
  EXPECT_THAT(AnnouncedRounds(), testing::ElementsAre(PolicyVersion{1, 0}, PolicyVersion{1, 2}));
  const std::string fourth = WeightsOf({1, 4});
  Validate({1, 0}, 1, true);
  EXPECT_EQ(BestWeights(), "start\n");
  EXPECT_EQ(LastRequest(), (ValidateWeights{run, {1, 2}, 1, {{1, 4}}}));
  EXPECT_EQ(reports.size(), 6U);
  Validate({1, 2}, 2, false);
  Validate({1, 4}, 3, true);
  EXPECT_EQ(BestWeights(), fourth);
  RunCloses();
  Validate({1, 6}, 4, false);
  EXPECT_FALSE(trained_version);
  Validate({1, 7}, 5, false);
  EXPECT_EQ(trained_version, (PolicyVersion{1, 7}));
  EXPECT_EQ(BestWeights(), fourth);
}

TEST_F(ValidatedAdapter, ARestartedLearnerServesBothOpenRounds) {
  WorkersFinishGroups(6);
  ASSERT_TRUE(Passes());
  const std::string first = Served({1, 0}), second = Served({1, 2});
  const std::string second_weights = WeightsOf({1, 2});
  ASSERT_NE(first, second);
  weights.Drop(run);
  LearnerStarts();
  EXPECT_EQ(LastRequest(), (ValidateWeights{run, {1, 0}, 0, {{1, 2}}}));
  EXPECT_EQ(Served({1, 0}), first);
  EXPECT_EQ(Served({1, 2}), second);
  Validate({1, 0}, 1, true);
  EXPECT_EQ(Served({1, 0}), "none");
  Validate({1, 2}, 2, true);
  EXPECT_EQ(BestWeights(), second_weights);
}

TEST_F(ValidatedAdapter, ADamagedCheckpointCostsOnlyItsOwnRound) {
  WorkersFinishGroups(6);
  ASSERT_TRUE(Passes());
  const auto aside = CheckpointFolder::ValidatingOf(RunFolder());
  ASSERT_TRUE(WriteFileAtomically(aside / "1.0.safetensors", "damaged"));
  LearnerStarts();
  EXPECT_EQ(LastRequest(), (ValidateWeights{run, {1, 2}, 0}));
  EXPECT_THAT(AnnouncedRounds(), testing::ElementsAre(PolicyVersion{1, 2}));
}

TEST_F(ValidatedAdapter, ServesAndKeepsTheWeightsOfAnOpenRoundAcrossPruningAndARestart) {
  spec.validation->every_steps = 100;
  ASSERT_TRUE(Passes());
  const std::string first = Served({1, 0});
  ASSERT_NE(first, "none");
  WorkersFinishGroups(20);
  ASSERT_TRUE(Passes(200));
  ASSERT_EQ(reports.size(), 10U);
  EXPECT_EQ(WeightsOf({1, 0}), "none");
  EXPECT_EQ(Served({1, 0}), first);

  const std::string newest = WeightsOf({1, 10});
  weights.Drop(run);
  LearnerStarts();
  EXPECT_EQ(LastRequest().version, (PolicyVersion{1, 0}));
  const WeightsAnnouncement announced = Heard<WeightsAnnouncement>().back();
  EXPECT_EQ(announced.version, (PolicyVersion{2, 10}));
  EXPECT_EQ(announced.open_rounds.at(0).sha256, first);
  EXPECT_EQ(Served({1, 0}), first);
  Validate({1, 0}, 1, true);
  EXPECT_EQ(BestWeights(), "start\n");
  WorkersFinishGroups(2);
  ASSERT_TRUE(Passes());
  EXPECT_THAT(WeightsOf({2, 11}), testing::StartsWith(newest));
  EXPECT_THAT(AnnouncedRounds(), testing::IsEmpty());
}

TEST_F(ValidatedAdapter, ARoundOfTheNewestCheckpointContinuesWithoutItsFolder) {
  ASSERT_TRUE(Passes());
  std::filesystem::remove_all(CheckpointFolder::ValidatingOf(RunFolder()));
  LearnerStarts();
  WorkersFinishGroups(2);
  EXPECT_EQ(LastRequest().version, (PolicyVersion{1, 0}));
  EXPECT_EQ(Heard<WeightsAnnouncement>().back().version, (PolicyVersion{2, 1}));
}

TEST_F(ValidatedAdapter, WaitsWhileItCannotSetTheWeightsAside) {
  Validate({1, 0}, 1, true);
  const auto aside = CheckpointFolder::ValidatingOf(RunFolder());
  std::filesystem::remove_all(aside);
  WorkersFinishGroups(6);
  EXPECT_EQ(LastRequest().version, (PolicyVersion{1, 0}));
  EXPECT_EQ(reports.size(), 2U);
  EXPECT_FALSE(Heard<RunWaits>().empty());
  std::filesystem::create_directory(aside);
  EXPECT_EQ(LastRequest().version, (PolicyVersion{1, 2}));
  EXPECT_EQ(reports.size(), 3U);
}

}  // namespace
}  // namespace warpsmith
