#include "common/model/runs/run_history.h"

#include <gtest/gtest.h>

namespace warpsmith {
namespace {

TEST(RunHistory, OnlyRecordedStepsAndLaterLearnersAreUsableAfterARestore) {
  const ClusterFacts facts{
      .restored_below = 100,
      .runs = {{.run = RunId(1), .recorded = {{1, 4}, {3, 9}}}, {.run = RunId(2)}}};
  const auto standing = [&](uint64_t run, uint64_t incarnation, uint64_t step) {
    return StandingOfCheckpoint(facts, RunId(run), {incarnation, step});
  };
  EXPECT_EQ(standing(1, 1, 4), CheckpointStanding::kUsable);
  EXPECT_EQ(standing(1, 3, 9), CheckpointStanding::kUsable);
  EXPECT_EQ(standing(1, 100, 50), CheckpointStanding::kUsable);
  EXPECT_EQ(standing(1, 3, 10), CheckpointStanding::kUnreported);
  EXPECT_EQ(standing(1, 1, 5), CheckpointStanding::kLost) << "a later learner went on from step 4";
  EXPECT_EQ(standing(1, 4, 9), CheckpointStanding::kLost) << "the store never saw this learner";
  EXPECT_EQ(standing(2, 1, 0), CheckpointStanding::kLost) << "no learner had opened the run";
  EXPECT_EQ(standing(3, 1, 7), CheckpointStanding::kUsable) << "the store lacks the run";
}

TEST(RunHistory, AWatermarkMustNotPassTheStoresTrajectories) {
  const RunHistory history{.end_seq = 16};
  EXPECT_TRUE(IsWithin({16, {}}, history));
  EXPECT_TRUE(IsWithin({8, {15}}, history));
  EXPECT_FALSE(IsWithin({17, {}}, history));
  EXPECT_FALSE(IsWithin({8, {16}}, history));
}

}  // namespace
}  // namespace warpsmith
