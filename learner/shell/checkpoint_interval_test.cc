// The learner with a checkpoint every few steps, and with a trainer that saves in the background.
#include <gmock/gmock.h>

#include "common/base/random.h"
#include "learner/shell/testing_story.h"

namespace warpsmith {
namespace {

// Returns the weights that result from training on the first groups once each.
std::string WeightsOfGroups(uint64_t groups) {
  std::string weights = "start\n";
  for (uint64_t group = 0; group < groups; ++group)
    weights += std::to_string(group) + ".0\n" + std::to_string(group) + ".1\n";
  return weights;
}

class IntervalStory : public LearnerStory {
 public:
  IntervalStory() {
    spec.algorithm.checkpoint_steps = 4;
    spec.algorithm.staleness = 0;
    background.enabled = true;
  }
  PolicyVersion Announced() { return Heard<WeightsAnnouncement>().back().version; }
  // Workers sample each batch from the newest announced weights.
  void Train(int steps) {
    EXPECT_TRUE(Passes());
    for (int step = 0; step < steps; ++step) {
      WorkersFinishGroups(2, Announced());
      EXPECT_TRUE(Passes());
    }
  }
  size_t QueuedEntries() { return MemoryQueue(broker).Read(stream, 1000, {})->size(); }
};

TEST(BudgetSteps, TheLearnerDropsWhatIsLeftAfterTheLastStep) {
  LearnerStory story;
  story.spec.budget_steps = 2;
  ASSERT_TRUE(story.Passes());
  story.WorkersFinishGroups(6);
  ASSERT_TRUE(story.Passes());
  EXPECT_EQ(story.reports.size(), 2U);
  story.RunCloses();
  ASSERT_TRUE(story.Passes());
  ASSERT_TRUE(story.trained_version);
  EXPECT_EQ(story.WeightsOf(*story.trained_version), WeightsOfGroups(4));
}

TEST(BudgetSteps, TheLastBatchIsShortIfNoFurtherEpisodeCanBeAdmitted) {
  LearnerStory story;
  story.spec.budget_steps = 1;
  ASSERT_TRUE(story.Passes());
  story.WorkersFinishGroups(1);
  // The coordinator counts these two unreadable episodes as usable.
  story.trajectories.resize(4, "damaged");
  story.Publish({{"", 2, "damaged"}, {"", 3, "damaged"}});
  ASSERT_TRUE(story.Passes());
  EXPECT_EQ(story.WeightsOf({1, 1}), WeightsOfGroups(1));
}

class CheckpointInterval : public testing::Test, public IntervalStory {};

TEST_F(CheckpointInterval, SendsTheRolloutsOfStepsThatNoCheckpointHolds) {
  Train(2);
  ASSERT_TRUE(reports.empty());
  const std::vector<UnsavedRollouts> unsaved = Heard<TrajectoriesTaken>().back().unsaved;
  ASSERT_EQ(unsaved.size(), 2U);
  EXPECT_EQ(unsaved[1].step, 2U);
  EXPECT_EQ(unsaved[1].rollouts.signals.correct, (GroupMoments{2, 2, 2}));
}

TEST_F(CheckpointInterval, PublishesEveryStepAndAcknowledgesOnlySavedOnes) {
  Train(3);
  EXPECT_EQ(Announced(), (PolicyVersion{1, 3}));
  EXPECT_EQ(Heard<TrajectoriesTaken>().back().watermark, (TrainingWatermark{12, {}}));
  EXPECT_TRUE(reports.empty());
  EXPECT_EQ(QueuedEntries(), 12U);
  background.slow = true;
  Train(2);
  EXPECT_EQ(Announced(), (PolicyVersion{1, 5})) << "training goes on during the write";
  EXPECT_TRUE(reports.empty());
  background.slow = false;
  Train(0);
  EXPECT_EQ(reports.size(), 4U);
  EXPECT_EQ(QueuedEntries(), 4U);
  EXPECT_EQ(WeightsOf({1, 4}), WeightsOfGroups(8));
  EXPECT_EQ(WeightsOf({1, 3}), "none");
  RunCloses();
  Train(0);
  EXPECT_EQ(trained_version, (PolicyVersion{1, 5}));
  EXPECT_EQ(WeightsOf({1, 5}), WeightsOfGroups(10));
}

TEST_F(CheckpointInterval, ARestartedLearnerRepeatsThePublishedSteps) {
  Train(6);
  WorkersFinishGroups(2, {1, 6});
  LearnerStarts();
  Train(0);
  EXPECT_EQ(registered.runs.at(0), (LearnerRunState{run, {16, {}}, {1, 6}, {24, {}}}));
  EXPECT_EQ(WeightsOf({2, 6}), WeightsOfGroups(12));
  EXPECT_EQ(reports.rbegin()->first, (PolicyVersion{1, 6}));
  RunCloses();
  Train(0);
  EXPECT_EQ(WeightsOf({2, 7}), WeightsOfGroups(14)) << "the episodes of 1.6 are not stale";
}

TEST_F(CheckpointInterval, TrainingWaitsWhileBackgroundWritesFail) {
  Train(3);
  background.disk_is_full = true;
  Train(2);
  EXPECT_EQ(Announced(), (PolicyVersion{1, 4}));
  EXPECT_EQ(Heard<RunWaits>().back().why, "no space left");
  EXPECT_TRUE(reports.empty());
  background.disk_is_full = false;
  Train(0);
  EXPECT_EQ(Heard<RunWaits>().back().why, "");
  EXPECT_EQ(WeightsOf({1, 4}), WeightsOfGroups(8));
  EXPECT_EQ(Announced(), (PolicyVersion{1, 5}));
}

TEST_F(CheckpointInterval, AStepThatCannotPublishCommitsTheWriteInProgress) {
  background.slow = true;
  Train(4);
  disk_is_full = true;
  Train(1);
  EXPECT_EQ(Announced(), (PolicyVersion{1, 4}));
  EXPECT_EQ(WeightsOf({1, 4}), WeightsOfGroups(8));
  EXPECT_EQ(reports.size(), 4U);
  disk_is_full = false;
  RunCloses();
  Train(0);
  EXPECT_EQ(WeightsOf({1, 5}), WeightsOfGroups(10));
}

TEST_F(CheckpointInterval, AStopAndACancellationSaveTheLastStep) {
  Train(1);
  learner->SaveBeforeStopping();
  LearnerStarts();
  Train(1);
  EXPECT_EQ(registered.runs.at(0).watermark, (TrainingWatermark{4, {}}));
  EXPECT_EQ(reports.size(), 1U);
  Tell(ForgetRun{run});
  Train(0);
  EXPECT_EQ(WeightsOf({2, 2}), WeightsOfGroups(4));
}

TEST_F(CheckpointInterval, ARejectedBatchDoesNotLoseTheWriteInProgress) {
  background.slow = true;
  Train(4);
  trains = false;
  ASSERT_TRUE(Passes());
  WorkersFinishGroups(2, {1, 4});
  ASSERT_TRUE(Passes());
  withheld.at(0)();  // It polls the write.
  trains = true;
  fault = [rejects = true]() mutable -> Status {
    if (!std::exchange(rejects, false)) return {};
    return Fail(ErrorCode::kInvalidInput, "the sampler disagrees");
  };
  ASSERT_TRUE(Passes());
  EXPECT_EQ(Heard<RunRefused>().at(0).why, "the sampler disagrees");
  EXPECT_EQ(WeightsOf({1, 4}), WeightsOfGroups(8));
  EXPECT_EQ(reports.size(), 4U);
}

TEST_F(CheckpointInterval, AValidationRoundGetsACheckpointOfItsOwn) {
  spec.validation = ValidationSettings{.every_steps = 3};
  spec.validation_suites = {"unseen"};
  background.slow = true;
  Train(0);
  Tell(WeightsValidated{run, {1, 0}, 1, true});
  Train(3);
  EXPECT_EQ(Heard<ValidateWeights>().back().version, (PolicyVersion{1, 3}));
  Tell(WeightsValidated{run, {1, 3}, 2, true});
  Train(0);
  EXPECT_EQ(ReadFile(RunFolder() / "best/1.3.safetensors").value_or(""), WeightsOfGroups(6));
}

// The learner is killed at random turns, and the trainer loses its weights at random calls.
TEST(CheckpointIntervalUnderFaults, TrainsEveryEpisodeExactlyOnce) {
  for (uint64_t seed = 0; seed < 12; ++seed) {
    Random random(seed);
    IntervalStory story;
    story.spec.algorithm.checkpoint_steps = 1 + static_cast<int32_t>(seed % 4);
    story.Train(0);
    story.fault = [&]() -> Status {
      if (!random.Chance(0.05)) return {};
      return Fail(ErrorCode::kUnavailable, "a rank died");
    };
    for (uint64_t step = 0; step < 9; ++step) {
      story.WorkersFinishGroups(2, story.Announced());
      while (story.Announced().step == step) {
        story.background.slow = random.Chance(0.5);
        if (random.Chance(0.1)) story.LearnerStarts();
        ASSERT_TRUE(story.Passes(static_cast<int>(1 + random.Below(4))));
      }
    }
    story.fault = {};
    story.RunCloses();
    story.Train(0);
    ASSERT_TRUE(story.trained_version) << seed;
    EXPECT_EQ(story.WeightsOf(*story.trained_version), WeightsOfGroups(18)) << seed;
    EXPECT_EQ(story.reports.size(), 9U) << seed;
  }
}

}  // namespace
}  // namespace warpsmith
