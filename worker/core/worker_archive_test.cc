#include "worker/core/testing_story.h"

namespace warpsmith {
namespace {

TEST_F(WorkerStory, AnEpisodeWaitsForItsArchiveAndKeepsItForANewPolicyProcess) {
  Welcome();
  EpisodeJob job = Rollout(0, 2);
  job.policy = {"llm", {{"archive", "2"}}};
  Assign(5, job);
  ASSERT_EQ(Sent<AskArchive>().size(), 1U);
  PassInTouch(3s);
  EXPECT_EQ(Sent<AskArchive>().size(), 2U);
  EXPECT_TRUE(asked_.empty());

  const std::vector<ArchivedKernel> kernels = {{"fast", {.outcome = CorrectAt(2)}}};
  Hear(ArchiveGiven{JobId(5), kernels});
  Hear(ArchiveGiven{JobId(5), {}});
  Hear(ArchiveGiven{JobId(6), {}});
  EXPECT_EQ(asked_.size(), 1U);
  Happens(PolicyLost{"killed"});
  ASSERT_EQ(Told<OpenEpisode>().size(), 2U);
  for (const OpenEpisode& open : Told<OpenEpisode>()) EXPECT_EQ(open.archive, kernels);
  EXPECT_EQ(Sent<AskArchive>().size(), 2U);
}

}  // namespace
}  // namespace warpsmith
