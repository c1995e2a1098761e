#include "tools/warpsmith/terminal/sharing.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/warpsmith/terminal/show.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;
using testing::Not;

TEST(Sharing, EveryReasonIsToldWithWhatWouldChangeIt) {
  RunStatus run{.run = RunId(3), .name = "first", .jobs_queued = 7};
  run.claim = {Priority::kHigh, "vision", 2};
  run.waits = {{WaitReason::kPaused, "it is paused", "`warpsmith resume 3` lets it go on"},
               {WaitReason::kStaleness, "waits for the learner", ""}};
  EXPECT_EQ(ExplainRun(run),
            "run 3 (first, high, tenant vision, weight 2): running, 0 jobs in progress, 7 queued\n"
            "it waits:\n"
            "- it is paused\n"
            "  remedy: `warpsmith resume 3` lets it go on\n"
            "- waits for the learner\n");
  run.waits.clear();
  EXPECT_THAT(ExplainRun(run), HasSubstr("it is not blocked"));
  run.state = RunState::kFailed;
  run.problem = "no worker's policy takes its weights";
  EXPECT_THAT(ExplainRun(run), HasSubstr(run.problem));
}

TEST(Sharing, AJobSaysWhoWorksOnItOrWhyNobodyDoes) {
  JobStatus job{.job = JobId(17), .state = "leased"};
  job.worker = "gpu-7\x1b[2J";
  EXPECT_EQ(ExplainJob(job), "job 17: leased, gpu-7?[2J works on it\n");
  job = {.job = JobId(17), .state = "queued"};
  job.waits = {{WaitReason::kBusy, "2 of 2 workers hold all the jobs they want", ""}};
  EXPECT_THAT(ExplainJob(job), HasSubstr("job 17: queued\nit waits:\n- 2 of 2 workers"));
}

TEST(Sharing, TenantsAreShownWhereThereIsSomebodyToShareWith) {
  ClusterStatus cluster;
  cluster.tenants = {{.name = "default"}};
  EXPECT_THAT(ShowCluster(cluster), Not(HasSubstr("tenant")));
  cluster.tenants.push_back({.name = "vision", .quota = {.cap = 8}, .jobs_leased = 5});
  EXPECT_THAT(ShowCluster(cluster), testing::ContainsRegex("vision +5 +1 +0 +8 +none"));
}

}  // namespace
}  // namespace warpsmith
