#include <gmock/gmock.h>

#include <utility>

#include "common/model/messages/client_requests.h"
#include "common/wire/json.h"
#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::Not;
using testing::Pair;

// Everything of the tenant `secret` has that word in it, and has the number 1 or is a job.
class TenantScope : public CoordinatorTest {
 protected:
  ClientReply AskAs(const std::string& tenant, ClientRequest request,
                    const std::string& author = "alice", bool as_submitter = false) {
    done.clear();
    Do(ClientAsked{ClientId("client"),
                   {++calls, std::move(request), author, as_submitter},
                   tenant,
                   "gateway"});
    for (const Effect& effect : done) {
      if (const auto* answer = std::get_if<AnswerClient>(&effect)) return answer->answer.reply;
      if (const auto* query = std::get_if<QueryStore>(&effect)) return image.Query(*query);
    }
    return LearnerAnswered{};
  }
  static SubmitEvaluation SecretJob(const std::string& key) {
    Task task = SmallSuite().tasks[0];
    task.description = "secret";
    return {.key = key, .job = {.task = task, .candidates = {"secret"}, .depth = Depth::kConfirm}};
  }

  // Leaves a live run, a finished and a waiting evaluation job, a score and a ranked kernel.
  void MakeSecretWork() {
    Registers(kAnna, 1);
    AskAs("secret", SecretJob("ended"));
    const AssignJob job = Assigned(kAnna);
    Says(kAnna,
         EvaluationResult{.job = job.job,
                          .fence = job.fence,
                          .evaluation = Record(job, Correct{.speedup = 2}, Depth::kConfirm)});
    RunSpec spec = RandomSpec();
    spec.name = "secret";
    AskAs("secret", SubmitRun{"key", spec});
    Finishes(kAnna, Assigned(kAnna));
    last_job = std::get<JobAccepted>(AskAs("secret", SecretJob("key"))).job;
    AskAs("secret", PutScore{{.name = "score", .source = "secret"}});
    LearnerJoins("learner");
  }
  // Returns the stored state without what an outsider may add for itself.
  Json SecretView() {
    Json view = Json::array();
    for (const ClientRequest& request : std::vector<ClientRequest>{
             GetCluster{}, ListScores{}, ListJobs{}, GetLeaderboard{}, GetHistory{RunId(1)}})
      view.push_back(ToJson(AskAs("secret", request)));
    return view;
  }

  // Points each member that names something at the secret work.
  template <typename Request>
  static Request Aimed(JobId job) {
    Request request;
    if constexpr (requires { request.run; }) request.run = RunId(1);
    if constexpr (requires { request.id.run; }) request.id.run = RunId(1);
    if constexpr (requires { request.job = job; }) request.job = job;
    if constexpr (requires { request.with_list; }) request.with_list = true;
    if constexpr (requires { request.suite; }) request.suite = "small";
    if constexpr (requires { request.worker; }) request.worker = "anna";
    if constexpr (requires { request.priority; }) request.priority = Priority::kLow;
    if constexpr (std::is_same_v<Request, GetEvaluation>) request.number = 1;
    if constexpr (std::is_same_v<Request, SetQuota>) request = {.tenant = "secret", .cap = 0};
    if constexpr (std::is_same_v<Request, PutScore>) request.score.name = "score";
    if constexpr (std::is_same_v<Request, AskLearner>)
      request.request = PrepareExport{.key = "key", .run = RunId(1)};
    return request;
  }
  template <typename... Requests>
  static std::vector<ClientRequest> OneOfEach(const std::variant<Requests...>& /*kinds*/,
                                              JobId job) {
    return {Aimed<Requests>(job)...};
  }

  JobId last_job;
};

TEST_F(TenantScope, NoRequestReadsOrChangesAnotherTenantsWork) {
  MakeSecretWork();
  const Json before = SecretView();
  ASSERT_EQ(std::get<Leaderboard>(AskAs("secret", GetLeaderboard{})).boards.size(), 1U);
  for (uint64_t job = 1; job <= last_job.value(); ++job) {
    for (const ClientRequest& request : OneOfEach(ClientRequest(), JobId(job))) {
      SCOPED_TRACE(JsonLine(ToJson(request)));
      const ClientReply reply = AskAs("other", request);
      EXPECT_THAT(JsonLine(ToJson(reply)), Not(HasSubstr("secret")));
      EXPECT_TRUE(LearnerHeard<RelayedRequest>("learner").empty());
      const bool is_a_listing =
          std::holds_alternative<ClusterStatus>(reply) || std::holds_alternative<JobList>(reply) ||
          std::holds_alternative<ScoreList>(reply) || std::holds_alternative<Leaderboard>(reply) ||
          reply == ClientReply(SuiteCancelled{}) || reply == ClientReply(TaskPacksFound{});
      EXPECT_TRUE(is_a_listing || std::holds_alternative<RequestFailed>(reply));
    }
  }
  EXPECT_EQ(SecretView(), before);
  EXPECT_TRUE(std::get<JobList>(AskAs("other", ListJobs{})).jobs.empty());
}

TEST_F(TenantScope, TheOwnerAndAnUnboundClientSeeEachJob) {
  MakeSecretWork();
  for (const char* tenant : {"secret", ""})
    for (uint64_t job = 1; job <= last_job.value(); ++job)
      EXPECT_TRUE(std::holds_alternative<JobStatus>(AskAs(tenant, GetJob{JobId(job)}))) << job;
}

TEST_F(TenantScope, ASubmissionBelongsToItsTenantAndUsesNothingOfAnother) {
  MakeSecretWork();
  const auto refusal = [&](const std::function<void(RunSpec&)>& change) {
    RunSpec spec = RandomSpec();
    change(spec);
    return std::get<RequestFailed>(AskAs("other", SubmitRun{"key", spec})).why;
  };
  EXPECT_THAT(refusal([](RunSpec& spec) { spec.claim.tenant = "secret"; }), HasSubstr("bound"));
  EXPECT_THAT(refusal([](RunSpec& spec) { spec.after_run = RunId(1); }), HasSubstr("no run 1"));
  for (const char* owner : {"", "secret@"})
    EXPECT_THAT(refusal([&](RunSpec& spec) {
                  spec.conversations = std::string("/l/uploads/") + owner + std::string(64, 'a');
                }),
                HasSubstr("has uploaded"));
  const RunId own = std::get<RunAccepted>(AskAs("other", SubmitRun{"key", RandomSpec()})).run;
  EXPECT_EQ(own, RunId(2)) << "the other tenant's key does not count";
  Restart();
  EXPECT_EQ(StatusOf(own).claim.tenant, "other");
  EXPECT_EQ(StatusOf(own).owner, "alice");
  EXPECT_NE(std::get<JobAccepted>(AskAs("other", SecretJob("key"))).job, last_job);
}

TEST_F(TenantScope, ExportsAndUploadsAreKeptApartAtTheLearner) {
  MakeSecretWork();
  const auto relayed = [&](const std::string& tenant, const TransferRequest& request) {
    AskAs(tenant, AskLearner{request});
    return LearnerHeard<RelayedRequest>("learner").at(0).request;
  };
  const auto prepared = std::get<PrepareExport>(relayed("secret", PrepareExport{"k", RunId(1)}));
  EXPECT_EQ(std::get<ReadExport>(relayed("secret", ReadExport{"k"})).key, prepared.key);
  EXPECT_NE(std::get<ReadExport>(relayed("other", ReadExport{prepared.key})).key, prepared.key);
  EXPECT_NE(std::get<DiscardExport>(relayed("other", DiscardExport{"k"})).key, prepared.key);
  EXPECT_NE(std::get<ReadExport>(relayed("other", ReadExport{})).key,
            std::get<ReadExport>(relayed("secret", ReadExport{})).key);
  EXPECT_EQ(std::get<UploadFiles>(relayed("other", UploadFiles{.tenant = "secret"})).tenant,
            "other");
}

TEST_F(TenantScope, ATaskIdThatNoIndexCouldHoldIsRejected) {
  SubmitEvaluation job = SecretJob("key");
  job.job.task.id = TaskId(std::string(3000, 'x'));
  EXPECT_THAT(std::get<RequestFailed>(AskAs("other", job)).why, HasSubstr("shorten its id"));
  RunSpec spec = RandomSpec();
  spec.suites[0].tasks[0].id = job.job.task.id;
  EXPECT_THAT(std::get<RequestFailed>(AskAs("other", SubmitRun{"key", spec})).why,
              HasSubstr("shorten its id"));
}

TEST_F(TenantScope, EachChangeIsLoggedWithItsAuthor) {
  MakeSecretWork();
  for (const ClientRequest& request : OneOfEach(ClientRequest(), last_job)) {
    AskAs("", request);
    const bool wrote_audit = std::ranges::any_of(Done<LogLine>(), [](const LogLine& line) {
      return line.event == "audit" &&
             testing::Value(line.fields, Contains(Pair("author", "alice")));
    });
    const bool changes = !IsQuery(request) && !std::holds_alternative<FindTaskPacks>(request) &&
                         !std::holds_alternative<AskLearner>(request) &&
                         !std::holds_alternative<Unrecognized>(request);
    EXPECT_EQ(wrote_audit, changes) << JsonLine(ToJson(request));
  }
}

TEST_F(TenantScope, ASubmitterPausesAndResumesOnlyItsOwnRuns) {
  const RunId run = std::get<RunAccepted>(AskAs("vision", SubmitRun{"key", RandomSpec()})).run;
  EXPECT_THAT(std::get<RequestFailed>(AskAs("", PauseRun{run}, "bob", true)).why,
              HasSubstr("another client"));
  EXPECT_TRUE(std::get<RunStatus>(AskAs("", PauseRun{run}, "alice", true)).paused);
  Restart();
  EXPECT_FALSE(std::get<RunStatus>(AskAs("vision", PauseRun{run, false}, "bob", true)).paused);
}

TEST_F(TenantScope, ASubmitterCannotLiftAnOperatorsPause) {
  const RunId run = std::get<RunAccepted>(AskAs("vision", SubmitRun{"key", RandomSpec()})).run;
  AskAs("", PauseRun{run}, "olga");
  AskAs("vision", PauseRun{run}, "alice", true);
  Restart();
  EXPECT_THAT(std::get<RequestFailed>(AskAs("vision", PauseRun{run, false}, "alice", true)).why,
              HasSubstr("an operator has paused it"));
  EXPECT_TRUE(StatusOf(run).paused_by_operator);
  EXPECT_FALSE(std::get<RunStatus>(AskAs("", PauseRun{run, false}, "olga")).paused);
}

TEST_F(TenantScope, ASubmitterLowersAPriorityButCannotRaiseIt) {
  const RunId run = std::get<RunAccepted>(AskAs("vision", SubmitRun{"key", RandomSpec()})).run;
  AskAs("vision", SetPriority{run, Priority::kLow}, "alice", true);
  const ClientReply raised = AskAs("vision", SetPriority{run, Priority::kNormal}, "alice", true);
  EXPECT_THAT(std::get<RequestFailed>(raised).why, HasSubstr("only an operator may raise"));
  EXPECT_EQ(StatusOf(run).claim.priority, Priority::kLow);
}

TEST_F(TenantScope, APriorityLimitIsDurableAndShownInTheStatus) {
  AskAs("", SetQuota{.tenant = "vision", .max_priority = Priority::kLow});
  RunSpec spec = RandomSpec();
  spec.claim.priority = Priority::kHigh;
  const RunId run = std::get<RunAccepted>(AskAs("vision", SubmitRun{"key", spec})).run;
  Restart();
  EXPECT_EQ(StatusOf(run).claim.priority, Priority::kLow);
  const ClientReply lifted =
      AskAs("", SetQuota{.tenant = "vision", .max_priority = Priority::kHigh});
  EXPECT_EQ(std::get<TenantStatus>(lifted).quota, Quota{});
  EXPECT_EQ(StatusOf(run).claim.priority, Priority::kHigh);
}

TEST_F(TenantScope, ABacklogBlocksNoOtherTenantAndStillCountsAfterARestart) {
  settings.max_submitted_bytes = 7 << 20;
  Restart();
  const auto accepts = [&](const std::string& tenant) {
    SubmitEvaluation job = SecretJob(std::to_string(calls));
    job.job.candidates = {std::string(1 << 20, 'x')};
    return std::holds_alternative<JobAccepted>(AskAs(tenant, job));
  };
  ASSERT_TRUE(accepts("vision"));
  for (int more = 0; accepts("vision"); ++more) ASSERT_LT(more, 3);
  EXPECT_TRUE(accepts("speech"));
  Restart();
  EXPECT_FALSE(accepts("vision"));
}

TEST_F(TenantScope, JobListsNameTheirTenantAndCanBeFilteredByIt) {
  MakeSecretWork();
  EXPECT_EQ(std::get<ClusterStatus>(AskAs("", GetCluster{})).lists.at(0).tenant, "secret");
  EXPECT_EQ(std::get<JobList>(AskAs("", ListJobs{.tenant = "secret"})).jobs.at(0).tenant, "secret");
  EXPECT_TRUE(std::get<JobList>(AskAs("", ListJobs{.tenant = "other"})).jobs.empty());
  EXPECT_TRUE(std::holds_alternative<RequestFailed>(AskAs("other", ListJobs{.tenant = "secret"})));
}

}  // namespace
}  // namespace warpsmith
