// A coordinator names its cluster to learners, and refuses the learners of another.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using ClusterIdentityTest = CoordinatorTest;

TEST_F(ClusterIdentityTest, ALearnerOfAnotherClusterIsRefusedAndForgetsNoRun) {
  LearnerSays("lena", RegisterLearner{.runs = {{RunId(1), {}, {1, 3}}}, .cluster = "c2"});
  EXPECT_THAT(LearnerHeard<Refused>("lena").at(0).why, testing::HasSubstr("cluster c2"));
  EXPECT_TRUE(LearnerHeard<ForgetRun>("lena").empty());
  LearnerSays("lena", AskCluster{"c2"});
  EXPECT_EQ(LearnerHeard<Refused>("lena").size(), 1U);
  EXPECT_TRUE(LearnerHeard<ClusterFacts>("lena").empty());

  LearnerSays("lola", RegisterLearner{.cluster = "c1"});
  const WelcomeLearner welcome = LearnerHeard<WelcomeLearner>("lola").at(0);
  EXPECT_EQ(welcome.cluster, "c1");
  EXPECT_EQ(welcome.incarnation, 1U) << "the refused learner has used no number";
}

TEST_F(ClusterIdentityTest, TheFactsShowTheRestoreAndWhichRunsAreStillLive) {
  const RunId run = Submit(GrammarSpec());
  const StoreImage backup = image;
  settings.restored_runs = {{.run = run}, {.run = RunId(7), .live = true}};
  RestoreFrom(backup);
  LearnerSays("lena", AskCluster{});
  const ClusterFacts facts = LearnerHeard<ClusterFacts>("lena").at(0);
  EXPECT_EQ(facts.cluster, "c1");
  EXPECT_EQ(facts.restored_below, 100'000U);
  EXPECT_EQ(facts.last_learner, 100'000U);
  EXPECT_TRUE(facts.runs.at(0).live);
  EXPECT_FALSE(facts.runs.at(1).live);
}

}  // namespace
}  // namespace warpsmith
