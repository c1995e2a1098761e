// A worker returns the episodes of a paused run.
#include "worker/core/testing_story.h"

namespace warpsmith {
namespace {

TEST_F(WorkerStory, ARecalledEpisodeIsReturnedAfterItsStepWhileOthersGoOn) {
  Welcome();
  Assign(5, Rollout(0, 3));
  PolicyActs();
  Hear(RecallJob{JobId(5), {epoch_, 1}});
  Judge(CorrectAt(2));
  EXPECT_TRUE(asked_.empty()) << "no new turn begins";
  EXPECT_TRUE(Sent<JobFailed>().empty()) << "its steps are not stored yet";
  Acknowledge(5, 2);
  ASSERT_EQ(Sent<JobFailed>().size(), 1U);
  EXPECT_TRUE(Sent<JobFailed>()[0].recalled);
  EXPECT_FALSE(Sent<JobFailed>()[0].handed_back);
  Assign(6, Rollout(0, 1));
  EXPECT_FALSE(asked_.empty());
}

}  // namespace
}  // namespace warpsmith
