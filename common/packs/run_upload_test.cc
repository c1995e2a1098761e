#include "common/packs/run_upload.h"

#include <gmock/gmock.h>

#include <map>

#include "common/model/runs/run_check.h"
#include "common/packs/packing.h"
#include "common/packs/testing.h"

namespace warpsmith {
namespace {

// Answers as coordinator/core/task_pack_cache.cc does.
struct PackServer {
  int restarts = 0;  // Each loses the uploaded packs just before a submission.
  std::map<std::string, TaskPack> packs;
  size_t requests = 0;
  size_t uploaded = 0;
  RunSpec accepted;  // It lacks the digests.
  std::string digest, tasks_digest;

  Result<ClientReply> Answer(const ClientRequest& request) {
    ++requests;
    if (const auto* submission = std::get_if<SubmitRun>(&request)) return Accept(submission->spec);
    TaskPacksFound found;
    if (const auto* find = std::get_if<FindTaskPacks>(&request)) {
      for (const std::string& name : find->digests)
        if (!packs.contains(name)) found.missing.push_back(name);
      return found;
    }
    for (const TaskPack& pack : std::get<PutTaskPacks>(request).packs) {
      packs[pack.digest] = pack;
      ++uploaded;
    }
    return found;
  }

  Result<ClientReply> Accept(const RunSpec& spec) {
    if (restarts-- > 0) packs.clear();
    std::vector<TaskPack> named;
    for (const std::string& name : spec.task_packs) {
      if (!packs.contains(name)) return Fail(ErrorCode::kMissing, "lost");
      named.push_back(packs.at(name));
    }
    ASSIGN_OR_RETURN(accepted, UnpackRun(spec, named));
    digest = std::exchange(accepted.digest, "");
    tasks_digest = std::exchange(accepted.tasks_digest, "");
    return RunAccepted{RunId(7)};
  }

  Result<RunId> Submit(const RunSpec& spec) {
    ASSIGN_OR_RETURN(RunUpload upload, RunUpload::Make(spec));
    for (;;) {
      ASSIGN_OR_RETURN(const auto run, upload.Take(Answer(upload.Next())));
      if (run) return *run;
    }
  }
};

TEST(RunUpload, ASmallRunIsOneRequest) {
  PackServer server;
  EXPECT_EQ(server.Submit(RunOfManyTasks(8)), RunId(7));
  EXPECT_EQ(server.requests, 1U);
  EXPECT_EQ(server.accepted, RunOfManyTasks(8));
}

TEST(RunUpload, ALargeRunIsUploadedOnceInSeveralRequests) {
  PackServer server;
  const RunSpec spec = RunOfManyTasks(100, 100'000);
  ASSERT_TRUE(server.Submit(spec));
  EXPECT_EQ(server.accepted, spec);
  EXPECT_EQ(server.requests, 4U);
  ASSERT_TRUE(server.Submit(spec));
  EXPECT_EQ(server.requests, 6U);
  EXPECT_EQ(server.uploaded, server.packs.size());
}

auto DigestOf(const RunSpec& spec, auto which) {
  PackServer server;
  EXPECT_TRUE(server.Submit(spec));
  return server.*which;
}

TEST(RunUpload, TheDigestCoversTheSettingsAndEveryTask) {
  const auto digest_of = [](const RunSpec& spec) { return DigestOf(spec, &PackServer::digest); };
  for (const RunSpec& spec : {RunOfManyTasks(8), RunOfManyTasks(100, 10'000)}) {
    RunSpec longer = spec, edited = spec;
    ++longer.budget_evaluations;
    edited.suites[0].tasks.back().reference = "x";
    EXPECT_EQ(digest_of(spec), digest_of(spec));
    EXPECT_NE(digest_of(longer), digest_of(spec));
    EXPECT_NE(digest_of(edited), digest_of(spec));
  }
}

TEST(RunUpload, TheTasksDigestChangesWithATaskAndNotWithTheSeed) {
  const auto digest_of = [](const RunSpec& spec) {
    return DigestOf(spec, &PackServer::tasks_digest);
  };
  for (const RunSpec& spec : {RunOfManyTasks(8), RunOfManyTasks(100, 10'000)}) {
    RunSpec reseeded = spec, edited = spec;
    ++reseeded.seed;
    edited.suites[0].tasks.back().reference = "x";
    EXPECT_EQ(digest_of(reseeded), digest_of(spec));
    EXPECT_NE(digest_of(edited), digest_of(spec));
  }
}

TEST(RunUpload, UploadsAgainAfterARestartButNotForever) {
  const RunSpec spec = RunOfManyTasks(100, 10'000);
  EXPECT_TRUE(PackServer{.restarts = 2}.Submit(spec));
  EXPECT_EQ(PackServer{.restarts = 100}.Submit(spec).error().code, ErrorCode::kMissing);
}

TEST(RunUpload, TooManyTasksGiveTheCountAndTheRemedy) {
  RunSpec spec{.suites = {{.name = "many"}}};
  spec.suites[0].tasks.resize(kMaxTasksOfRun);
  EXPECT_TRUE(CheckTaskCount(spec));
  spec.suites.push_back({.name = "more", .tasks = {Task()}});
  EXPECT_THAT(RunUpload::Make(std::move(spec)).error().message,
              testing::HasSubstr("has 100001 tasks, and the limit is 100000; name fewer suites"));
}

}  // namespace
}  // namespace warpsmith
