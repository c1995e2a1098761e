// The store's lists of ended jobs and of scores, each compared with the model in memory.
#include <gmock/gmock.h>

#include "coordinator/core/ended_jobs.h"
#include "coordinator/core/store_image.h"
#include "coordinator/core/testing.h"
#include "coordinator/shell/sqlite_queries.h"
#include "coordinator/shell/sqlite_records.h"
#include "coordinator/shell/sqlite_runs.h"
#include "coordinator/shell/testing_store.h"

namespace warpsmith {
namespace {

class StoreListingsTest : public testing::Test {
 protected:
  void Put(const std::vector<Record>& records) {
    image.Apply(records);
    const Status written = WriteRecords(*db, task_rows, records);
    ASSERT_TRUE(written) << written.error().message;
  }
  // The job has one more candidate than outcomes.
  void PutJob(uint64_t number, const std::string& key, JobState state,
              const std::vector<Outcome>& outcomes = {}) {
    const JobId job(number);
    const EvaluationJob body{.candidates = std::vector<std::string>(outcomes.size() + 1, "a")};
    Put({JobAdded{job, EvaluationPlan{.key = key, .device = "auto", .body = body}, task}});
    for (uint32_t i = 0; i < outcomes.size(); ++i)
      Put({EvaluationAccepted{job, i, {.outcome = outcomes[i], .device = {.name = "H200"}}}});
    Put({JobChanged{job, state}});
  }
  template <typename Reply>
  Reply Ask(const ClientRequest& request, bool damaged = false) {
    const QueryStore query{.call = {.request = request}, .status = {.run = RunId(1)}};
    const ClientReply reply = AnswerQuery(*db, query).value();
    EXPECT_EQ(reply == image.Query(query), !damaged);
    return std::get<Reply>(reply);
  }

  std::unique_ptr<Database> db = EmptyTestStore();
  TaskRows task_rows;
  StoreImage image{"model"};
  TaskPtr task = std::make_shared<const NumberedTask>(NumberedTask{0, SmallSuite().tasks[0]});
};

TEST_F(StoreListingsTest, ListsOnlySubmittedJobsThatHaveEnded) {
  PutJob(1, "eval-1", JobState::kCancelled, {Correct{{}, 3}, CompileError{}, Correct{{}, 2}});
  PutJob(2, "eval-2", JobState::kLeased);
  PutJob(3, "", JobState::kFinished);
  const JobSummary expected{.job = JobId(1),
                            .task = task->task.id,
                            .state = "cancelled",
                            .depth = Depth::kMeasure,
                            .candidates = 4,
                            .outcomes = {{"compile_error", 1}, {"correct", 2}},
                            .best_speedup = 3,
                            .device = "H200",
                            .tenant = "default"};
  EXPECT_EQ(Ask<JobList>(ListJobs{}), JobList{.jobs = {expected}});
}

TEST_F(StoreListingsTest, PagesHoldEachJobOfAScoreOnce) {
  constexpr uint64_t kJobs = 4 * EndedJobs::kMaxJobs;
  for (uint64_t job = 1; job <= kJobs; ++job)
    PutJob(job, (job % 2 == 0 ? "score2:a-" : "score:a-b-") + std::to_string(job),
           JobState::kFinished);
  ListJobs request{.score = "a"};
  uint64_t next = kJobs;
  for (const bool more : {true, false}) {
    const auto page = Ask<JobList>(request);
    EXPECT_EQ(page.more, more);
    for (const JobSummary& job : page.jobs)
      EXPECT_EQ(job.job.value(), std::exchange(next, next - 2));
    request.before = page.jobs.back().job;
  }
  EXPECT_EQ(next, 0U);
  EXPECT_EQ(Ask<JobList>(ListJobs{}).jobs.at(1).score, "a-b");
}

TEST_F(StoreListingsTest, SkippedQueriesTakeNoRoomOnAPage) {
  PutJob(1, "eval-1", JobState::kFinished);
  const EvaluationJob query{
      .candidates = {"baseline"}, .compile_only = true, .query = TaskQuery::kBaseline};
  for (uint64_t job = 2; job <= 2 * EndedJobs::kMaxJobs; ++job)
    Put({JobAdded{JobId(job), EvaluationPlan{.key = "query:" + std::to_string(job), .body = query},
                  task},
         JobChanged{JobId(job), JobState::kFinished}});
  const auto page = Ask<JobList>(ListJobs{.skip_queries = true});
  ASSERT_EQ(page.jobs.size(), 1U);
  EXPECT_EQ(page.jobs[0].job, JobId(1));
  EXPECT_FALSE(page.more);
  const JobSummary newest = Ask<JobList>(ListJobs{}).jobs.at(0);
  EXPECT_EQ(newest.query, TaskQuery::kBaseline);
  EXPECT_TRUE(newest.compile_only);
}

TEST_F(StoreListingsTest, DamagedRecordHidesNoOtherJobOrScore) {
  for (const uint64_t job : {1U, 2U}) PutJob(job, std::to_string(job), JobState::kFinished);
  Put({ScorePublished{{.name = "old"}}, ScorePublished{{.name = "new"}}});
  ASSERT_TRUE(db->Execute("UPDATE records SET payload = '0' WHERE job = 2 OR place = -3"));
  const auto jobs = Ask<JobList>(ListJobs{}, /*damaged=*/true).jobs;
  EXPECT_EQ(jobs.at(0).state, "damaged");
  EXPECT_EQ(jobs.at(1).state, "finished");
  EXPECT_EQ(Ask<ScoreList>(ListScores{}, /*damaged=*/true), ScoreList{{{.name = "old"}}});
}

TEST_F(StoreListingsTest, ShowsATenantOnlyItsOwnJobsAndScores) {
  for (const auto& [number, tenant] : {std::pair(1U, "vision"), std::pair(2U, "speech")}) {
    const EvaluationJob body{.candidates = {"a"}, .claim = {.tenant = tenant}};
    Put({JobAdded{JobId(number), EvaluationPlan{.key = tenant, .body = body}, task},
         JobChanged{JobId(number), JobState::kFinished},
         ScorePublished{{.name = "same", .tenant = tenant}}});
  }
  for (size_t i = 0; i < kMaxScores; ++i)
    Put({ScorePublished{{.name = std::to_string(i), .tenant = "speech"}}});
  const auto ask = [&](const ClientRequest& request) {
    const QueryStore query{.call = {.request = request}, .tenant = "vision"};
    ClientReply reply = AnswerQuery(*db, query).value();
    EXPECT_EQ(reply, image.Query(query));
    return reply;
  };
  EXPECT_EQ(std::get<JobList>(ask(ListJobs{})).jobs.size(), 1U);
  EXPECT_EQ(std::get<JobList>(ask(ListJobs{})).jobs.at(0).tenant, "vision");
  EXPECT_EQ(std::get<JobStatus>(ask(GetJob{JobId(1)})).job, JobId(1));
  EXPECT_EQ(std::get<RequestFailed>(ask(GetJob{JobId(2)})).code, "not_found");
  EXPECT_EQ(std::get<ScoreList>(ask(ListScores{})).scores,
            (std::vector<ScoreSummary>{{.name = "same", .tenant = "vision"}}));
}

TEST_F(StoreListingsTest, ARunsConfirmationBelongsToTheRunsTenant) {
  RunSpec spec = RandomSpec();
  spec.claim.tenant = "vision";
  const EvaluationJob body{.candidates = {"a"}, .finalist_of = RunId(1)};
  Put({RunAdded{RunId(1), "key", spec}, JobAdded{JobId(1), EvaluationPlan{.body = body}, task}});
  for (const std::string tenant : {"vision", "default"}) {
    const QueryStore query{.call = {.request = GetJob{JobId(1)}}, .tenant = tenant};
    const ClientReply reply = AnswerQuery(*db, query).value();
    EXPECT_EQ(reply, image.Query(query));
    EXPECT_EQ(std::holds_alternative<JobStatus>(reply), tenant == "vision");
  }
}

TEST_F(StoreListingsTest, AnExpiredRunKeepsItsTenantForTheArchive) {
  RunSpec spec = RandomSpec();
  spec.claim.tenant = "vision";
  Put({RunAdded{RunId(1), "key", spec}, RunChanged{RunId(1), RunState::kCancelled}});
  Put({RunDeleted{RunId(1), /*expired=*/true}});
  EXPECT_EQ(ReadRunTenant(*db, RunId(1)).value(), "vision");
}

TEST_F(StoreListingsTest, ATenantNeitherSeesNorRemovesAnothersEntryOnASharedBoard) {
  const auto confirm = [&](const std::string& tenant, double speedup) {
    Board board{.task = task->task};
    board.task.starter = tenant;
    board.kernels = {{.speedup = speedup,
                      .speedup_low = speedup,
                      .speedup_high = speedup,
                      .tenant = tenant,
                      .candidate = "same"}};
    Put({KernelConfirmed{board}});
  };
  confirm("vision", 2);
  confirm("speech", 1.5);
  confirm("attacker", 0);
  for (const std::string tenant : {"vision", "speech"}) {
    const QueryStore query{.call = {.request = GetLeaderboard{}}, .tenant = tenant};
    const ClientReply reply = AnswerQuery(*db, query).value();
    EXPECT_EQ(reply, image.Query(query));
    const Board& board = std::get<Leaderboard>(reply).boards.at(0);
    EXPECT_EQ(board.task.starter, tenant);
    EXPECT_EQ(board.kernels.size(), 1U);
  }
}

TEST_F(StoreListingsTest, ATenantsFasterKernelsDoNotDisplaceThoseOfAnother) {
  const auto confirm = [&](const std::string& tenant, int speedup) {
    Board board{.task = task->task};
    board.kernels = {{.speedup = 1.0 * speedup,
                      .speedup_low = 1.0 * speedup,
                      .speedup_high = 1.0 * speedup,
                      .tenant = tenant,
                      .candidate = std::to_string(speedup)}};
    Put({KernelConfirmed{board}});
  };
  confirm("vision", 100);
  confirm("speech", 1);
  ASSERT_TRUE(db->Execute("UPDATE kernels SET tenant = ''")) << "as after the migration";
  for (int speedup = 2; speedup < 20; ++speedup) confirm("vision", speedup);
  for (const auto& [tenant, count] : {std::pair("speech", 1U), std::pair("vision", 11U)}) {
    const QueryStore query{.call = {.request = GetLeaderboard{}}, .tenant = tenant};
    const ClientReply reply = AnswerQuery(*db, query).value();
    EXPECT_EQ(reply, image.Query(query));
    EXPECT_EQ(std::get<Leaderboard>(reply).boards.at(0).kernels.size(), count);
  }
}

TEST_F(StoreListingsTest, KeepsTheNewestScoreOfEachNameUpToTheLimit) {
  for (size_t i = 0; i <= kMaxScores; ++i) Put({ScorePublished{{.name = std::to_string(i)}}});
  for (const int64_t problems : {1, 2}) Put({ScorePublished{{.name = "7", .problems = problems}}});
  const auto scores = Ask<ScoreList>(ListScores{}).scores;
  ASSERT_EQ(scores.size(), kMaxScores);
  EXPECT_EQ(scores.front().problems, 2);
  EXPECT_EQ(scores.back().name, "1");
  ASSERT_TRUE(db->Each("SELECT count(*) FROM records", [](const Row& row) -> Status {
    EXPECT_EQ(row.Id(0), kMaxScores);
    return {};
  }));
}

TEST_F(StoreListingsTest, ScoresARunByTheBestTurnOfEachEpisode) {
  Put({RunAdded{RunId(1), "run", RandomSpec(), 17}});
  EXPECT_TRUE(Ask<ScoreRow>(GetRunScores{RunId(1)}).pass_at_k.empty());
  const std::vector<std::pair<std::string, std::vector<Outcome>>> episodes = {
      {"a", {CompileError{}, Correct{{}, 4}}},
      {"b", {Timeout{Stage::kVerify}, Correct{{}, 1}}},
      {"a", {Timeout{Stage::kCompile}}},
      {"b", {Infrastructure{}}}};
  uint64_t number = 0;
  for (const auto& [name, outcomes] : episodes) {
    const JobId job(++number);
    const TrajectoryId id{RunId(1), GroupId(number), 0};
    Steps steps = MakeTurns(TaskId(name), 0, static_cast<int>(outcomes.size()));
    for (size_t i = 0; i < outcomes.size(); ++i)
      std::get<Judged>(steps[2 * i + 1]).evaluation.outcome = outcomes[i];
    Put({JobAdded{job, EpisodePlan{id, TaskId(name), 2}},
         StepsAccepted{job, id, TaskId(name), {}, steps}});
  }
  const auto row = Ask<ScoreRow>(GetRunScores{RunId(1)});
  EXPECT_EQ(row.scored, 2);
  EXPECT_EQ(row.samples, 3);
  EXPECT_EQ(row.fewest_samples, 1);
  EXPECT_DOUBLE_EQ(row.compiled.value_or(ScoreFigure{}).value, 0.75);
  EXPECT_DOUBLE_EQ(row.pass_at_k.at(0).value, 0.75);
  EXPECT_DOUBLE_EQ(row.pass_at_k.at(1).value, 1);
  EXPECT_DOUBLE_EQ(row.fast_p.at(0).value, 0.25);
  EXPECT_DOUBLE_EQ(row.eager_speedup.value_or(ScoreFigure{}).value, 2);
}

}  // namespace
}  // namespace warpsmith
