// Stories of what is deleted, and what must stay.
#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

class RetentionTest : public CoordinatorTest {
 protected:
  RunId EndedRun(const std::string& key = "key") {
    Registers(kAnna);
    const RunId run = Submit(Episodes(1), key);
    Finishes(kAnna, Assigned(kAnna));
    EXPECT_EQ(StatusOf(run).state, RunState::kComplete);
    return run;
  }
  std::string WhyNot(RunId run) {
    const ClientReply reply = Ask(DeleteRun{run});
    const auto* failed = std::get_if<RequestFailed>(&reply);
    return failed == nullptr ? "" : failed->why;
  }
  ClientReply AskTheStore(ClientRequest request) {
    Do(ClientAsked{ClientId("client"), {++calls, std::move(request)}});
    return image.Query(std::get<QueryStore>(done.back()));
  }
  JobId EndedList(const std::string& key) {
    const JobId list = SubmitList(key);
    const AssignJob job = Assigned(kAnna);
    Says(kAnna, EvaluationResult{job.job, job.fence, 0, Record(job, Correct{{}, 2})});
    return list;
  }
  JobId SubmitList(const std::string& key) {
    EvaluationJob body{.task = SmallSuite().tasks[0], .candidates = {"a"}};
    return std::get<JobAccepted>(Ask(SubmitEvaluation{key, body, "auto"})).job;
  }
};

TEST_F(RetentionTest, ARunThatGoesOnIsKeptAndItIsSaidWhatToDo) {
  const RunId run = Submit(RandomSpec());
  EXPECT_THAT(WhyNot(run), HasSubstr("warpsmith cancel 1"));
  EXPECT_EQ(StatusOf(run).state, RunState::kRunning);
}

TEST_F(RetentionTest, ADeletedRunIsUnknownAlsoAfterARestartAndItsNumberIsNotGivenAgain) {
  const RunId run = EndedRun();
  EXPECT_EQ(WhyNot(run), "");
  EXPECT_THAT(WhyNot(run), HasSubstr("no run 1"));
  Restart();
  EXPECT_THAT(WhyNot(run), HasSubstr("no run 1"));
  Registers(kAnna);
  EXPECT_EQ(Submit(Episodes(1)), RunId(2)) << "its key is free as well";
  EXPECT_GT(Assigned(kAnna).job, JobId(1));
  EXPECT_EQ(core->conservation_error(), 0);
}

TEST_F(RetentionTest, WhatIsToBeDeletedStaysUntilThatIsDurable) {
  const RunId run = EndedRun();
  store_works = false;
  Do(ClientAsked{ClientId("client"), {1, DeleteRun{run}}});
  EXPECT_EQ(core->runs().count(run), 1u);
  StoreCatchesUp();
  EXPECT_EQ(core->runs().count(run), 0u);
}

TEST_F(RetentionTest, RunsGoSoLongAfterTheirEndAsIsSet) {
  settings.keep_runs = std::chrono::hours(24);
  Start();
  const RunId run = EndedRun();
  const RunId waits = Submit(Episodes(1), "other");
  Pass(std::chrono::hours(23));
  EXPECT_EQ(core->runs().count(run), 1u);
  Pass(std::chrono::hours(2));
  EXPECT_EQ(core->runs().count(run), 0u);
  EXPECT_EQ(core->runs().count(waits), 1u);
}

TEST_F(RetentionTest, OfListsThatHaveEndedTheNewestAreKept) {
  settings.keep_lists = 10;
  Start();
  Registers(kAnna, 2);
  const JobId waits = SubmitList("waits");
  const AssignJob job = Assigned(kAnna);  // and never comes back from it
  const JobId first = EndedList("0");
  constexpr size_t kGone = Submissions::kListsAtOnce;
  for (size_t i = 1; i < kGone + 10; ++i) EndedList(std::to_string(i));
  Restart();
  const Snapshot left = image.BeginEpoch();
  EXPECT_EQ(left.evaluation_keys.size(), 11u);
  EXPECT_TRUE(left.evaluation_keys.contains("waits")) << waits.value();
  EXPECT_TRUE(left.evaluation_keys.contains(std::to_string(kGone)));
  EXPECT_FALSE(left.evaluation_keys.contains(std::to_string(kGone - 1)));
  EXPECT_GT(SubmitList("0"), first) << "a new list";
  EXPECT_EQ(job.job, waits);
}

TEST_F(RetentionTest, DeletesNoEvaluationJobByDefault) {
  ASSERT_EQ(settings.keep_lists, 0U);
  Registers(kAnna, 2);
  constexpr size_t kJobs = Submissions::kListsAtOnce + 1;
  for (size_t i = 0; i < kJobs; ++i) EndedList(std::to_string(i));
  Restart();
  EXPECT_EQ(image.BeginEpoch().evaluation_keys.size(), kJobs);
}

// A build server may use one for each of its builds.
TEST_F(RetentionTest, TenantsWithoutWorkAreForgotten) {
  settings.keep_lists = 10;
  Start();
  Registers(kAnna);
  for (int i = 0; i < 3000; ++i) {
    const std::string name = "build-" + std::to_string(i);
    EvaluationJob body{
        .task = SmallSuite().tasks[0], .candidates = {"a"}, .claim = {.tenant = name}};
    Ask(SubmitEvaluation{name, body, "auto"});
    const AssignJob job = Assigned(kAnna);
    Says(kAnna, EvaluationResult{job.job, job.fence, 0, Record(job, Correct{{}, 2})});
    done.clear();
  }
  EXPECT_LT(core->shares().Tenants().size(), 1100u);
}

TEST_F(RetentionTest, PublishedScoreSurvivesARestartAndInvalidOnesAreRefused) {
  now += seconds(1);
  EXPECT_EQ(Ask(PutScore{{.name = "qwen", .problems = 30}}), ClientReply(ScoreList{}));
  EXPECT_THAT(std::get<RequestFailed>(Ask(PutScore{})).why, HasSubstr("name"));
  const PutScore huge{{.name = "huge", .levels = std::vector<ScoreRow>(10'000)}};
  EXPECT_THAT(std::get<RequestFailed>(Ask(huge)).why, HasSubstr("64 KiB"));
  Restart();
  const auto scores = std::get<ScoreList>(AskTheStore(ListScores{})).scores;
  ASSERT_EQ(scores.size(), 1U);
  EXPECT_EQ(scores[0].problems, 30);
  EXPECT_GT(scores[0].published_at_ms, 0);
}

TEST_F(RetentionTest, ScoresOfADeletedRunAreNotFound) {
  const RunId run = EndedRun();
  EXPECT_EQ(std::get<ScoreRow>(AskTheStore(GetRunScores{run})).samples, 1);
  ASSERT_EQ(WhyNot(run), "");
  EXPECT_THAT(std::get<RequestFailed>(Ask(GetRunScores{run})).why, HasSubstr("no run"));
}

}  // namespace
}  // namespace warpsmith
