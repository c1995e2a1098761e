#include <gmock/gmock.h>

#include "common/model/devices/worker_parts.h"
#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

constexpr const char* kLauncherSource = "void solve() { f<<<1, 1>>>(); }";

class RequiredParts : public CoordinatorTest {
 protected:
  void JoinsLacking(const WorkerId& worker, std::vector<MissingPart> lacks) {
    Says(worker, RegisterWorker{.name = worker.value(),
                                .devices = {DeviceFacts()},
                                .policies = {"random", "llm"},
                                .credits = 8,
                                .lacks = std::move(lacks)});
  }
  JobId SubmitCandidates(std::vector<std::string> candidates) {
    const EvaluationJob job{.task = SmallSuite().tasks[0], .candidates = std::move(candidates)};
    return std::get<JobAccepted>(Ask(SubmitEvaluation{std::to_string(calls), job})).job;
  }
  std::string ProblemOfJob(JobId job) {
    return std::get<JobStatus>(Ask(GetJob{.job = job, .once_ended = true})).problem;
  }
  void Reports(const WorkerId& worker, const AssignJob& job, uint32_t index, Outcome outcome) {
    Says(worker, EvaluationResult{job.job, job.fence, index, Record(job, std::move(outcome))});
  }
  // Lets a second pass while the worker stays alive.
  void Tick(const WorkerId& worker) {
    Pass(seconds(1));
    Says(worker, Heartbeat{});
  }
  std::vector<CordonStatus> CordonsOfFirstWorker() {
    return std::get<ClusterStatus>(Ask(GetCluster{})).workers.at(0).cordons;
  }

  const MissingPart no_recorder_{kLaunchersPart, "the recorder is missing"};
};

TEST_F(RequiredParts, AJobWaitsForAWorkerWithItsPartsAndNamesTheMissingOne) {
  const JobId launcher = SubmitCandidates({kLauncherSource});
  JoinsLacking(kAnna, {no_recorder_});
  const JobId plan = SubmitCandidates({"a plan"});
  EXPECT_EQ(Assigned(kAnna).job, plan);
  Restart();
  JoinsLacking(kAnna, {no_recorder_});
  EXPECT_THAT(ProblemOfJob(launcher),
              testing::HasSubstr("anna lacks the part `launchers`: the recorder is missing"));

  JoinsLacking(kBert, {});
  EXPECT_EQ(Assigned(kBert).job, launcher);
  const JobId later = SubmitCandidates({kLauncherSource});
  EXPECT_EQ(Assigned(kBert).job, later);
}

TEST_F(RequiredParts, WithoutAnyCapableWorkerTheOtherCandidatesGetVerdictsAtOnce) {
  JoinsLacking(kAnna, {no_recorder_});
  SubmitCandidates({kLauncherSource, "a plan"});
  const AssignJob job = Assigned(kAnna);
  Reports(kAnna, job, 0, MissingPartFailure(no_recorder_));
  Reports(kAnna, job, 1, Rejected{"no"});
  const auto cluster = std::get<ClusterStatus>(Ask(GetCluster{}));
  EXPECT_EQ(cluster.jobs_finished, 1);
  EXPECT_EQ(cluster.workers.at(0).failures, 0);
  EXPECT_THAT(cluster.workers.at(0).lacks, testing::ElementsAre(no_recorder_));
}

TEST_F(RequiredParts, ARunWithAnAgentGoesOnlyToWorkersThatCanSandboxIt) {
  JoinsLacking(kAnna, {{kAgentsPart, "no user namespaces"}});
  RunSpec spec = Episodes(1);
  spec.policy = "llm";
  spec.policy_settings = {{"agent", "codex"}, {"tool_calls", "1"}};
  spec.algorithm.turns = 1;
  const RunId run = Submit(spec);
  EXPECT_THAT(Heard<AssignJob>(kAnna), testing::IsEmpty());
  EXPECT_THAT(StatusOf(run).problem, testing::HasSubstr("`agents`: no user namespaces"));
  JoinsLacking(kBert, {});
  EXPECT_THAT(Heard<AssignJob>(kBert), testing::Not(testing::IsEmpty()));
}

TEST_F(RequiredParts, NoSingleJobCordonsADevice) {
  JoinsLacking(kAnna, {});
  SubmitCandidates({"a", "b", "c", "d"});
  int attempts = 0;
  for (int second = 0; second < 120; ++second, Tick(kAnna))
    for (const AssignJob& job : Heard<AssignJob>(kAnna)) {
      ++attempts;
      Says(kAnna, JobFailed{job.job, job.fence, InfrastructureKind::kDeviceSick, "xid 13"});
      EXPECT_THAT(CordonsOfFirstWorker(), testing::IsEmpty());
    }
  EXPECT_GT(attempts, settings.cordon.least);
}

TEST_F(RequiredParts, AFailureBesideAVerdictKeepsItsCauseAndCordonsNothing) {
  JoinsLacking(kAnna, {});
  for (int round = 0; round < 2 * settings.cordon.least; ++round, Tick(kAnna)) {
    SubmitCandidates({"a", "b"});
    const AssignJob job = Assigned(kAnna);
    Reports(kAnna, job, 0, Infrastructure{InfrastructureKind::kTooNoisy, "a neighbor is busy"});
    Reports(kAnna, job, 1, Rejected{"no"});
    EXPECT_THAT(core->jobs().Find(job.job)->problem, testing::HasSubstr("a neighbor is busy"));
    Do(ClientAsked{ClientId("client"), {++calls, CancelEvaluation{job.job}}});
    (void)Heard<AssignJob>(kAnna);
    EXPECT_THAT(CordonsOfFirstWorker(), testing::IsEmpty());
  }
}

TEST_F(CoordinatorTest, RelaysATransferToTheLearnerAndItsReplyToTheClient) {
  const AskLearner request{ReadExport{.key = "k", .offset = 7}};
  EXPECT_EQ(std::get<RequestFailed>(Ask(request)).code, ToString(ErrorCode::kUnavailable));

  LearnerJoins("current");
  Do(ClientAsked{ClientId("laptop"), {41, request}});
  EXPECT_THAT(LearnerHeard<RelayedRequest>("current"),
              testing::ElementsAre(RelayedRequest{"laptop", 41, request.request}));
  (void)Done<AnswerClient>();
  LearnerSays("current", RelayedReply{"laptop", 41, ExportBytes{"bytes"}});
  LearnerSays("current", RelayedReply{"laptop", 42, {}, "not_found", "gone"});
  const auto answers = Done<AnswerClient>();
  ASSERT_EQ(answers.size(), 2U);
  EXPECT_EQ(answers[0].client, ClientId("laptop"));
  EXPECT_EQ(answers[0].answer, (ClientAnswer{41, LearnerAnswered{ExportBytes{"bytes"}}}));
  EXPECT_EQ(answers[1].answer, (ClientAnswer{42, RequestFailed{"not_found", "gone"}}));
}

}  // namespace
}  // namespace warpsmith
