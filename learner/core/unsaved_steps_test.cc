#include "learner/core/unsaved_steps.h"

#include <gmock/gmock.h>

#include "common/model/episodes/trajectory.h"

namespace warpsmith {
namespace {

CheckpointDurable JournaledStep(uint64_t incarnation, uint64_t step) {
  return {.version = {incarnation, step}, .parent = {incarnation, step - 1}};
}

TEST(UnsavedSteps, ACheckpointIsDueAtEachMultipleUntilItIsSaved) {
  Algorithm algorithm;
  EXPECT_TRUE(CheckpointIsDue(algorithm, 6, 7));
  algorithm.checkpoint_steps = 4;
  EXPECT_FALSE(CheckpointIsDue(algorithm, 4, 7));
  EXPECT_TRUE(CheckpointIsDue(algorithm, 7, 8));
  EXPECT_TRUE(CheckpointIsDue(algorithm, 4, 9));
  EXPECT_FALSE(CheckpointIsDue(algorithm, 8, 8));
}

TEST(UnsavedSteps, OnlyStepsThatContinueTheCheckpointAreRepeated) {
  const std::vector journal = {JournaledStep(2, 6), JournaledStep(2, 4), JournaledStep(1, 5),
                               JournaledStep(2, 5), JournaledStep(2, 8), JournaledStep(3, 7)};
  EXPECT_THAT(StepsAfter({2, 4}, journal),
              testing::ElementsAre(JournaledStep(2, 5), JournaledStep(2, 6)));
  EXPECT_THAT(StepsAfter({2, 2}, journal), testing::IsEmpty());
}

TEST(UnsavedSteps, ACheckpointReleasesOnlyTheStepsThatItHolds) {
  UnsavedSteps unsaved;
  for (const uint64_t step : {1, 2, 3}) unsaved.Add(JournaledStep(1, step));
  EXPECT_THAT(unsaved.Release({1, 0}), testing::IsEmpty());
  EXPECT_THAT(unsaved.Release({1, 2}),
              testing::ElementsAre(JournaledStep(1, 1), JournaledStep(1, 2)));
  EXPECT_THAT(unsaved.Release({2, 3}), testing::ElementsAre(JournaledStep(1, 3)));
  EXPECT_TRUE(unsaved.empty());
}

}  // namespace
}  // namespace warpsmith
