// A learner's directory keeps to its cluster, and goes back to the time of a restored backup.
#include "learner/shell/restored_checkpoints.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "learner/shell/checkpoints.h"
#include "learner/shell/cluster_binding.h"
#include "learner/shell/kept_checkpoints.h"
#include "learner/shell/testing_story.h"

namespace warpsmith {
namespace {

class RollBackTest : public testing::Test {
 protected:
  // Each step takes four trajectories.
  void Train(const std::string& folder, const std::vector<PolicyVersion>& versions) const {
    CheckpointFolder opened = *CheckpointFolder::Open(directory.path() / folder);
    for (const PolicyVersion& version : versions) {
      const TrainingWatermark watermark{4 * version.step, {}};
      ASSERT_TRUE(opened.Record({.run = RunId(1), .version = version, .watermark = watermark}));
      ASSERT_TRUE(
          opened.Write({.run = RunId(1), .version = version, .watermark = watermark},
                       [](const std::string& path) { return WriteFileAtomically(path, "w"); }));
    }
    ASSERT_TRUE(opened.MarkFinished());
  }
  [[nodiscard]] std::vector<PolicyVersion> Versions(const std::string& folder) const {
    return CheckpointFolder::VersionsIn(directory.path() / folder);
  }

  TempDirectory directory = *TempDirectory::Make("roll-back");
  ClusterFacts facts{.restored_below = 100, .runs = {{RunId(1), {{1, 2}}, 13, true}}};
};

TEST_F(RollBackTest, MovesLaterCheckpointsAsideAndReopensTheRun) {
  Train("run-1", {{1, 2}, {1, 3}, {1, 4}, {2, 4}});
  Train("run-1/best", {{1, 4}});
  Train("run-2", {{2, 9}});
  EXPECT_TRUE(*RollBackDirectory(directory.path(), facts));

  const CheckpointFolder folder = *CheckpointFolder::Open(directory.path() / "run-1");
  EXPECT_FALSE(folder.finished());
  EXPECT_EQ(folder.State().version, (PolicyVersion{1, 3})) << "the store has its trajectories";
  EXPECT_TRUE(Versions("run-1/best").empty());
  EXPECT_EQ(Versions("lost/run-1"), (std::vector<PolicyVersion>{{1, 4}, {2, 4}}));
  EXPECT_TRUE(WeightsOfChoice(directory.path() / "lost", {.run = RunId(1), .best = true}));
  EXPECT_EQ(Versions("run-2").size(), 1U) << "the store does not know this run";
  EXPECT_FALSE(*RollBackDirectory(directory.path(), facts));
}

TEST_F(RollBackTest, LeavesARunThatHasEndedSinceTheRestore) {
  Train("run-1", {{1, 2}, {101, 9}});
  facts.runs[0].live = false;
  EXPECT_FALSE(*RollBackDirectory(directory.path(), facts));
  EXPECT_TRUE(CheckpointFolder::HasFinished(directory.path() / "run-1"));
}

TEST(ClusterBinding, ALearnerRegistersWithTheClusterOfItsCheckpoints) {
  LearnerStory story;
  ASSERT_TRUE(BindToCluster(story.folder.path(), "mistaken"));
  ASSERT_TRUE(story.Passes());
  EXPECT_EQ(story.registered.cluster, "") << "a directory without runs may join any cluster";
  story.Tell(WelcomeLearner{
      .incarnation = 1, .heartbeat = std::chrono::seconds(2), .redis = "memory", .cluster = "c1"});
  ASSERT_TRUE(story.Passes());
  story.LearnerStarts();
  ASSERT_TRUE(story.Passes());
  EXPECT_EQ(story.registered.cluster, "c1");
}

TEST(ClusterBinding, AsksAgainUntilFactsOrARefusalArrive) {
  FakeNetwork network;
  const auto ask = [&](const CoordinatorToLearner& reply) {
    network.sent.clear();
    return AskForClusterFacts(network, "c1", [&] {
      if (network.sent.size() == 2) network.to_learner.push_back(reply);
      return true;
    });
  };
  EXPECT_EQ(ask(ClusterFacts{.cluster = "c1"})->cluster, "c1");
  EXPECT_THAT(ask(Refused{"of cluster c2"}).error().message, testing::HasSubstr("of cluster c2"));
}

}  // namespace
}  // namespace warpsmith
