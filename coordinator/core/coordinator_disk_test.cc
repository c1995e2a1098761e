// Stories of a store whose disk is full or slow: nothing is told that may not last, and nothing
// piles up.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

class DiskTest : public CoordinatorTest {
 protected:
  JobId SubmitList(std::vector<std::string> candidates, const std::string& key = "e") {
    EvaluationJob body{.task = SmallSuite().tasks[0], .candidates = std::move(candidates)};
    return std::get<JobAccepted>(Ask(SubmitEvaluation{key, std::move(body), "auto", {}})).job;
  }
  // Without waiting for an answer.
  void Sends(const std::string& key) {
    EvaluationJob body{.task = SmallSuite().tasks[0], .candidates = {"a"}};
    Do(ClientAsked{ClientId("client"), {1, SubmitEvaluation{key, std::move(body), "auto", {}}}});
  }
  void Judges(const WorkerId& worker, const AssignJob& job, uint32_t index) {
    Says(worker, EvaluationResult{job.job, job.fence, index, Record(job, Correct{{}, 2})});
  }
  void DiskIsFull() {
    store_works = false;
    Do(StoreHealth{false, "disk full"});
  }
  void DiskHasRoom() {
    Do(StoreHealth{true, ""});
    StoreCatchesUp();
  }
};

TEST_F(DiskTest, AListHasEndedForItsClientWhenAllOfItsResultsCanBeRead) {
  Registers(kAnna);
  const JobId id = SubmitList({"a", "b"});
  const AssignJob job = Assigned(kAnna);
  Judges(kAnna, job, 0);
  store_works = false;
  Judges(kAnna, job, 1);  // on its way to a disk that turns out to be full
  DiskIsFull();
  const auto status = std::get<JobStatus>(Ask(GetJob{.job = id, .once_ended = true}));
  EXPECT_EQ(status.state, "leased");
  EXPECT_THAT(status.problem, HasSubstr("disk full"));
  Done<QueryStore>();
  Do(ClientAsked{ClientId("client"), {1, GetJob{.job = id}}});
  EXPECT_EQ(Done<QueryStore>().at(0).job_state, "leased") << "what is there may be looked at";
  DiskHasRoom();
  Do(ClientAsked{ClientId("client"), {1, GetJob{.job = id, .once_ended = true}}});
  const auto last = std::get<JobStatus>(image.Query(Done<QueryStore>().at(0)));
  EXPECT_EQ(last.state, "finished");
  EXPECT_EQ(last.results.at(1).size(), 1u);
}

TEST_F(DiskTest, ARunHasEndedForItsClientWhenThatWillLast) {
  const RunId run = Submit(RandomSpec());
  store_works = false;
  Do(ClientAsked{ClientId("other"), {7, CancelRun{run}}});
  DiskIsFull();
  EXPECT_EQ(StatusOf(run).state, RunState::kFinishing);
  EXPECT_THAT(StatusOf(run).problem, HasSubstr("disk full"));
  EXPECT_EQ(std::get<ClusterStatus>(Ask(GetCluster{})).runs.at(0).state, RunState::kFinishing);
  DiskHasRoom();
  EXPECT_EQ(StatusOf(run).state, RunState::kCancelled);
}

TEST_F(DiskTest, ASlowDiskHoldsNobodyUpHoweverManyBatchesWaitForIt) {
  Registers(kAnna, 1000);
  store_works = false;
  for (int i = 0; i < 200; ++i) Sends(std::to_string(i));
  EXPECT_EQ(core->jobs().counts().leased, 200);
  EXPECT_EQ(core->Cluster(now).problem, "");
}

TEST_F(DiskTest, NothingNewIsGrantedWhileTheDiskTakesTooLong) {
  Registers(kAnna, 2);
  store_works = false;
  Sends("first");
  now += settings.max_unstored_age;
  Sends("second");
  EXPECT_EQ(core->jobs().counts().leased, 1);
  EXPECT_THAT(core->Cluster(now).problem, HasSubstr("cannot keep up"));
  StoreCatchesUp();
  EXPECT_EQ(Heard<AssignJob>(kAnna).size(), 2u);
}

TEST_F(DiskTest, WhatIsSaidAgainDoesNotPileUpBehindADiskThatHangs) {
  Registers(kAnna);
  SubmitList({"a", "b"});
  const AssignJob list = Assigned(kAnna);
  store_works = false;
  Judges(kAnna, list, 0);
  now += settings.max_store_silence;
  for (int i = 0; i < 10; ++i) Judges(kAnna, list, 0);
  StoreCatchesUp();
  EXPECT_EQ(Heard<AckEvaluation>(kAnna).size(), 1u);
}

TEST_F(DiskTest, WhileTheDiskStallsPeopleAreToldSoAndOfNoEndThatIsNotStored) {
  Registers(kAnna);
  const JobId id = SubmitList({"a"});
  const RunId run = Submit(RandomSpec());
  store_works = false;
  Judges(kAnna, Assigned(kAnna), 0);
  Do(ClientAsked{ClientId("other"), {7, CancelRun{run}}});
  now += settings.max_unstored_age;
  Done<AnswerClient>();
  EXPECT_THAT(std::get<ClusterStatus>(Ask(GetCluster{})).problem, HasSubstr("cannot keep up"));
  EXPECT_EQ(StatusOf(run).state, RunState::kFinishing);
  const auto status = std::get<JobStatus>(Ask(GetJob{.job = id, .once_ended = true}));
  EXPECT_EQ(status.state, "leased");
  EXPECT_THAT(status.problem, HasSubstr("cannot keep up"));
  Do(ClientAsked{ClientId("client"), {1, GetJob{.job = id}}});
  EXPECT_EQ(Done<QueryStore>().at(0).job_state, "leased");
}

TEST_F(DiskTest, ADiskThatWritesNothingForLongIsGivenNoMore) {
  store_works = false;
  Sends("first");
  now += settings.max_store_silence;
  Sends("second");
  const auto refused = std::get<RequestFailed>(Done<AnswerClient>().at(0).answer.reply);
  EXPECT_EQ(refused.code, ToString(ErrorCode::kExhausted));
  EXPECT_THAT(refused.why, HasSubstr("cannot keep up"));
  EXPECT_EQ(core->jobs().counts().submitted, 1);
  StoreCatchesUp();
  SubmitList({"a"}, "second");
  EXPECT_EQ(core->jobs().counts().submitted, 2);
}

TEST_F(DiskTest, AFloodIsTakenHoweverFarBehindTheDiskIsWhileItWrites) {
  store_works = false;
  for (uint64_t second = 1; second <= 30; ++second) {
    for (uint64_t i = 0; i < 3; ++i) Sends(std::to_string(3 * second + i));
    now += seconds(1);
    Do(Stored{second});  // one batch of three
  }
  EXPECT_EQ(core->jobs().counts().submitted, 90);
}

TEST_F(DiskTest, WhatComesFasterThanTheDiskWritesStaysWithItsWorker) {
  settings.max_unstored_bytes = 10'000;
  Restart();
  Registers(kAnna, 2);
  const JobId id = SubmitList({"a", "b"});
  const AssignJob list = Assigned(kAnna);
  Submit(RandomSpec());
  const AssignJob episode = Assigned(kAnna);
  store_works = false;
  const Evaluation large = Record(list, CompileError{std::string(10'000, 'x')});
  Says(kAnna, EvaluationResult{list.job, list.fence, 0, large});
  Says(kAnna, EvaluationResult{list.job, list.fence, 1, large});
  Finishes(kAnna, episode);
  StoreCatchesUp();
  EXPECT_EQ(Heard<AckEvaluation>(kAnna).size(), 1u);
  EXPECT_TRUE(Heard<AckSteps>(kAnna).empty());
  EXPECT_EQ(core->results_deferred(), 2u);
  Says(kAnna, EvaluationResult{list.job, list.fence, 1, large});  // as it does without an answer
  Finishes(kAnna, episode);
  EXPECT_EQ(Heard<AckEvaluation>(kAnna).size(), 1u);
  EXPECT_EQ(Heard<AckSteps>(kAnna).size(), 1u);
  EXPECT_EQ(core->jobs().Find(id), nullptr) << "both are judged";
}

}  // namespace
}  // namespace warpsmith
