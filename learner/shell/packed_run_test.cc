// The learner with a run whose tasks are in packs.
#include <gmock/gmock.h>

#include "common/packs/packing.h"
#include "common/packs/testing.h"
#include "learner/shell/testing_story.h"

namespace warpsmith {
namespace {

TEST(PackedRun, OpensOnceItHasFetchedThePacksAndResumesAnEarlierLearnersCheckpoint) {
  LearnerStory story;
  story.spec.suites = RunOfManyTasks(200).suites;
  story.WorkersFinishGroups(2);
  ASSERT_TRUE(story.Passes());
  ASSERT_EQ(story.WeightsOf({1, 1}), "start\n0.0\n0.1\n1.0\n1.1\n");

  // The upgraded learner receives the same run in packs.
  const PackedRun packed = *PackRun(story.spec);
  story.spec = packed.spec;
  story.LearnerStarts();
  story.WorkersFinishGroups(2);
  ASSERT_TRUE(story.Passes());
  EXPECT_GT(story.Heard<AskTaskPacks>().size(), 1U);
  EXPECT_EQ(story.WeightsOf({2, 2}), "none");
  story.Tell(TaskPacksPage{story.run, 0, packed.packs});
  ASSERT_TRUE(story.Passes());
  EXPECT_EQ(story.WeightsOf({2, 2}), "start\n0.0\n0.1\n1.0\n1.1\n2.0\n2.1\n3.0\n3.1\n");
}

}  // namespace
}  // namespace warpsmith
