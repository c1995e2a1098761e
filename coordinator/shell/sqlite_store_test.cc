// The store on disk against the model that every store must agree with, and what disks do.
#include "coordinator/shell/sqlite_store.h"

#include <gmock/gmock.h>

#include <condition_variable>
#include <fstream>
#include <thread>

#include "common/runtime/files.h"
#include "common/wire/codec.h"
#include "coordinator/core/store_image.h"
#include "coordinator/core/testing.h"
#include "coordinator/shell/testing_store.h"

namespace warpsmith {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;

constexpr auto kPatience = std::chrono::seconds(30);  // against hanging only

class SqliteStoreTest : public testing::Test {
 protected:
  SqliteStoreTest() : directory(*TempDirectory::Make("store_test")) { Open(); }

  void Open() {
    store.reset();
    auto opened = OpenTestStore(directory.path(), {.retry = milliseconds(5)});
    ASSERT_TRUE(opened) << opened.error().message;
    store = std::move(*opened);
    auto began = store->BeginEpoch();
    ASSERT_TRUE(began) << began.error().message;
    snapshot = std::move(*began);
    stored = 0;
    batches = 0;
    store->Start({[this](Stored s) { Tell([&] { stored = s.batch; }); },
                  [this](StoreHealth h) { Tell([&] { health = h; }); },
                  [this](const ClientId&, ClientAnswer a) { Tell([&] { answer = a.reply; }); },
                  [this](const StepsReader&, StepsPage p) { Tell([&] { page = std::move(p); }); }});
  }
  template <typename Change>
  void Tell(const Change& change) {
    std::lock_guard lock(mutex);
    change();
    changed.notify_all();
  }
  template <typename Condition>
  void Await(const Condition& condition) {
    std::unique_lock lock(mutex);
    ASSERT_TRUE(changed.wait_for(lock, kPatience, condition));
  }
  void Put(std::vector<Record> records) {
    image.Apply(records);
    store->Write({++batches, std::move(records)});
  }
  void AwaitStored() {
    Await([&] { return stored == batches; });
  }
  ClientReply Ask(ClientRequest request, RunId run = RunId(1)) {
    QueryStore query{ClientId("c"), {1, std::move(request)}, {}, "", ""};
    query.status.run = run;
    {
      std::lock_guard lock(mutex);
      answer.reset();
    }
    store->Query(query);
    Await([&] { return answer.has_value(); });
    EXPECT_EQ(image.Query(query), *answer) << "the model says otherwise";
    return *answer;
  }
  StepsPage ReadPage(const TrajectoryId& id, uint32_t first) {
    {
      std::lock_guard lock(mutex);
      page.reset();
    }
    store->Read({WorkerId("anna"), {id, first}});
    Await([&] { return page.has_value(); });
    return *page;
  }
  // One number of the file, by another connection.
  int64_t Number(const std::string& sql) {
    int64_t number = -1;
    auto database = Database::Open(TestLocation(directory.path()), false);
    EXPECT_TRUE((*database)->Each(sql.c_str(), [&](const Row& row) -> Status {
      number = row.Int(0);
      return {};
    }));
    return number;
  }
  // Both after a restart: every difference between the store and the model is a loss.
  void RestartAgreesWithTheModel() {
    AwaitStored();
    Open();
    Snapshot expected = image.BeginEpoch();
    expected.epoch = snapshot.epoch;
    expected.cluster = snapshot.cluster;
    EXPECT_EQ(snapshot, expected);
  }

  void PutJob(uint64_t job, const TrajectoryId& id) {
    Put({JobAdded{JobId(job), EpisodePlan{id, TaskId("small/add"), 2, "H200"}},
         JobChanged{JobId(job), JobState::kLeased, 1, 0, 0, ""}});
  }
  // Steps after those that the model knows already.
  void PutSteps(uint64_t job, const TrajectoryId& id, Steps steps) {
    Trajectory so_far;
    so_far.steps = image.Steps({id, 0}, kMaxSteps).steps;
    Put({StepsAccepted{JobId(job), id, TaskId("small/add"), Summarize(so_far), std::move(steps)}});
  }
  void PutEnd(uint64_t job, const TrajectoryId& id, uint64_t seq) {
    Trajectory trajectory{.id = id, .task = TaskId("small/add"), .finished_at_ms = 5};
    trajectory.steps = image.Steps({id, 0}, kMaxSteps).steps;
    trajectory.left_out = Summarize(trajectory);
    trajectory.steps.clear();
    Put({TrajectoryAccepted{JobId(job), seq, std::move(trajectory)},
         JobChanged{JobId(job), JobState::kFinished, 1, 0, 0, ""}});
  }
  static TrajectoryId Id(uint32_t episode) { return {RunId(1), GroupId(0), episode}; }

  // A run with a group of three, two done and one leased with a turn of it; a list of candidates
  // with one result.
  void PutAnything() {
    Put({RunAdded{RunId(1), "key", GrammarSpec(), 17}});
    Put({RunChanged{RunId(1), RunState::kRunning, "host", 16, 2, 0, "", Priority::kHigh, true}});
    Put({TenantChanged{"vision", {3, 1, 8, 1000}}, TenantChanged{"default", {}},
         TenantChanged{"vision", {3, 1, 8, 992, Priority::kNormal}}});
    for (uint32_t episode : {0, 1, 2}) PutJob(episode + 1, Id(episode));
    for (uint32_t episode : {1, 0}) {
      PutSteps(episode + 1, Id(episode), MakeTurns(TaskId("small/add"), 0, 1, {1, episode}));
      PutSteps(episode + 1, Id(episode), MakeTurns(TaskId("small/add"), 1, 1, {1, 2}));
      PutEnd(episode + 1, Id(episode), 1 - episode);
    }
    Steps masked = MakeTurns(TaskId("small/add"), 0, 1);
    std::get<Judged>(masked[1]).evaluation.outcome = Infrastructure{};
    PutSteps(3, Id(2), masked);
    Put({JobChanged{JobId(3), JobState::kLeased, 3, 2, 0, "worker lost"}});
    EvaluationJob body;
    body.candidates = {"a", "b"};
    Put({JobAdded{JobId(4), EvaluationPlan{"eval", "auto", body, "", 99}, AddTask()}});
    Put({AttemptFailed{JobId(4), {1, "gpu-7/worker", "H200 0", {}, "silent", 50, 1}},
         AttemptFailed{JobId(4), {.attempt = 2, .why = "sick"}}});
    Put({CordonChanged{"gpu-7/worker", false, true, "a new fan", 60, true},
         CordonChanged{"GPU-1", false, false, "sick", 61}, CordonChanged{"GPU-1", true}});
    Put({DeviceModelPinned{"kept", "H200"}, DeviceModelPinned{"removed", "A100"},
         DeviceModelPinned{"removed", ""}});
    Evaluation evaluation;
    evaluation.outcome = Correct{{}, 2.5};
    Put({EvaluationAccepted{JobId(4), 1, evaluation}});
    Put({LearnerRegistered{1, "lena"}, LearnerTookOver{1}, LineForked{RunId(1), {}, 1}});
    CheckpointDurable checkpoint;
    checkpoint.run = RunId(1);
    checkpoint.version = {1, 1};
    checkpoint.report.step = 1;
    checkpoint.report.mean_reward = 0.5;
    Put({CheckpointRecorded{checkpoint}, TrajectoryConsumed{RunId(1), 0, Fate::kTrained, {1, 1}},
         TrajectoryConsumed{RunId(1), 1, std::nullopt, {1, 1}}});
    AwaitStored();
  }

  static TaskPtr AddTask() {
    return std::make_shared<const NumberedTask>(NumberedTask{1, {.id = TaskId("small/add")}});
  }
  // The run's finalist for the task of all these, as the coordinator would choose it.
  void PutFinalist(uint64_t job, const std::string& candidate) {
    EvaluationJob body{.candidates = {candidate},
                       .depth = Depth::kConfirm,
                       .finalist_of = RunId(1),
                       .avoid_device = "GPU-1"};
    Put({JobAdded{JobId(job), EvaluationPlan{"", "cuda", body, "H200"}, AddTask()}});
  }
  void PutConfirmation(uint64_t job, Outcome outcome) {
    Put({EvaluationAccepted{JobId(job), 0, Evaluation{.outcome = std::move(outcome)}},
         JobChanged{JobId(job), JobState::kFinished, 1, 0, 0, ""}});
    AwaitStored();
  }
  BestRow Best() { return std::get<BestTable>(Ask(GetBest{RunId(1)})).rows.at(0); }

  TempDirectory directory;
  std::unique_ptr<SqlStore> store;
  Snapshot snapshot;
  StoreImage image{"model"};
  uint64_t batches = 0;

  std::mutex mutex;
  std::condition_variable changed;
  uint64_t stored = 0;
  StoreHealth health;
  std::optional<ClientReply> answer;
  std::optional<StepsPage> page;
};

TEST_F(SqliteStoreTest, KnowsAfterARestartWhatTheModelKnows) {
  PutAnything();
  RestartAgreesWithTheModel();
}

TEST_F(SqliteStoreTest, ADeletedRunIsGoneAtOnceAndSoonItsRowsAndTextsToo) {
  PutAnything();
  PutFinalist(9, std::string(10'000, 'x'));
  PutConfirmation(9, Correct{{}, 2});
  Put({RunAdded{RunId(2), "another", GrammarSpec(), 18}, RunDeleted{RunId(1)}});
  AwaitStored();
  for (const char* table : {"records", "evaluations", "jobs"})
    while (Number(std::string("SELECT count(*) FROM ") + table + " WHERE job <> 4") > 0)
      std::this_thread::sleep_for(milliseconds(1));
  while (Number("SELECT count(*) FROM meta WHERE key LIKE 'deleted%'") > 0)
    std::this_thread::sleep_for(milliseconds(1));
  for (const char* table : {"trajectories", "forks", "checkpoints", "blobs", "leaves"})
    EXPECT_EQ(Number(std::string("SELECT count(*) FROM ") + table), 0) << table;
  RestartAgreesWithTheModel();
  EXPECT_EQ(snapshot.highest.job, 9u);
  EXPECT_EQ(snapshot.runs.size(), 1u);
}

TEST_F(SqliteStoreTest, WhatIsLeftOfADeletedRunIsDeletedAfterARestart) {
  PutAnything();
  store.reset();  // nobody goes on with it
  EXPECT_TRUE((*Database::Open(TestLocation(directory.path()), false))
                  ->Execute("INSERT INTO meta VALUES ('deleted_run_1', 1), ('last_run', 1);"
                            "DELETE FROM runs; UPDATE jobs SET state = 3 WHERE job = 3"));
  image.Apply({RunDeleted{RunId(1)}});
  Open();
  EXPECT_TRUE(snapshot.runs.empty());
  EXPECT_EQ(snapshot.counts.submitted, 1) << "the list";
  while (Number("SELECT count(*) FROM jobs") > 1) std::this_thread::sleep_for(milliseconds(1));
}

TEST_F(SqliteStoreTest, DeletedListsAreGoneWithTheirResults) {
  PutAnything();
  Put({JobChanged{JobId(4), JobState::kFinished, 1, 0, 0, ""}, ListsDeleted{{JobId(4)}}});
  RestartAgreesWithTheModel();
  EXPECT_EQ(snapshot.highest.job, 4u);
  EXPECT_EQ(Number("SELECT count(*) FROM records WHERE job = 4"), 0);
}

TEST_F(SqliteStoreTest, AnUndoneConsumptionAndAMaskedJobSurviveARestart) {
  PutAnything();
  Put({ConsumptionUndone{RunId(1), 0}, LearnerRegistered{2, "lola"}, LineForked{RunId(1), {}, 2},
       JobChanged{JobId(3), JobState::kFinished, 5, 5, 1, "given up"}});
  RestartAgreesWithTheModel();
  EXPECT_EQ(snapshot.runs.at(0).counters.masked_evaluations, 1);
}

TEST_F(SqliteStoreTest, EachLifeIsAnotherEpochOfTheSameCluster) {
  const uint64_t first = snapshot.epoch;
  const std::string cluster = snapshot.cluster;
  EXPECT_FALSE(cluster.empty());
  Open();
  EXPECT_EQ(snapshot.epoch, first + 1);
  EXPECT_EQ(snapshot.cluster, cluster);
}

TEST_F(SqliteStoreTest, NothingIsAcknowledgedIntoAFileThatWasRemovedOrReplaced) {
  PutAnything();
  AwaitStored();
  const auto path = directory.path() / "store.sqlite", aside = directory.path() / "aside";
  std::filesystem::rename(path, aside);
  Put({JobAdded{JobId(50), EpisodePlan{Id(50), TaskId("small/add"), 2}}});
  Await([&] { return !health.ok; });
  EXPECT_THAT(health.problem, HasSubstr("removed or replaced"));
  EXPECT_LT(stored, batches);
  std::filesystem::copy_file(aside, path);
  std::this_thread::sleep_for(milliseconds(20));
  EXPECT_LT(stored, batches) << "a copy is another file, which we do not write to";
  std::filesystem::rename(aside, path);
  AwaitStored();
  EXPECT_TRUE(health.ok);
  RestartAgreesWithTheModel();
}

TEST_F(SqliteStoreTest, WhatCameAfterACommitIntoALostFileIsWrittenOnceThatIsBack) {
  PutAnything();
  const auto path = directory.path() / "store.sqlite", aside = directory.path() / "aside";
  {
    // While somebody else has the lock, the commit waits, and its file goes.
    auto other = *Database::Open(path.string(), false);
    ASSERT_TRUE(other->Execute("BEGIN IMMEDIATE"));
    PutJob(50, Id(50));
    std::this_thread::sleep_for(milliseconds(100));
    std::filesystem::rename(path, aside);
    ASSERT_TRUE(other->Execute("COMMIT"));
    Await([&] { return !health.ok; });
  }
  PutJob(51, Id(51));
  std::this_thread::sleep_for(milliseconds(20));
  std::filesystem::rename(aside, path);
  RestartAgreesWithTheModel();
}

TEST_F(SqliteStoreTest, NothingIsAcknowledgedIntoAFileThatWasEmptied) {
  PutAnything();
  Open();  // everything is in the file now, and no more in the log
  const auto path = directory.path() / "store.sqlite";
  const std::string whole = *ReadFile(path);
  std::ofstream(path).close();
  Put({JobAdded{JobId(50), EpisodePlan{Id(50), TaskId("small/add"), 2}}});
  Await([&] { return !health.ok; });
  EXPECT_THAT(health.problem, HasSubstr("restore a backup"));
  std::ofstream(path) << whole;
  std::this_thread::sleep_for(milliseconds(20));
  EXPECT_LT(stored, batches) << "what is written into it by others does not fit what we know";
}

TEST_F(SqliteStoreTest, ADamagedPageIsToldAndNothingIsAcknowledged) {
  PutAnything();
  const auto path = directory.path() / "store.sqlite";
  // By another connection: what the writer remembers of the pages is old then.
  Number("CREATE TABLE other (x)");
  Number("PRAGMA wal_checkpoint(TRUNCATE)");
  {
    std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(4096);
    const std::string noise(std::filesystem::file_size(path) - 4096, 'x');
    file.write(noise.data(), static_cast<std::streamsize>(noise.size()));
  }
  Put({JobAdded{JobId(50), EpisodePlan{Id(50), TaskId("small/add"), 2}}});
  Await([&] { return !health.ok; });
  EXPECT_THAT(health.problem, HasSubstr("backup"));
  EXPECT_LT(stored, batches);
}

TEST_F(SqliteStoreTest, AStoreThatIsGoneIsNotTakenForANewCluster) {
  PutAnything();
  AwaitStored();
  const Snapshot before = snapshot;
  store.reset();
  const auto path = directory.path() / "store.sqlite", aside = directory.path() / "aside";
  const auto refused = [&] {
    const auto opened = SqliteStore::Open(directory.path(), {});
    EXPECT_FALSE(opened);
    return opened ? "" : opened.error().message;
  };
  std::filesystem::rename(path, aside);
  EXPECT_THAT(refused(), HasSubstr("is gone"));
  std::ofstream(path).close();
  EXPECT_THAT(refused(), HasSubstr("is gone")) << "an empty file is no store";
  const TempDirectory other = *TempDirectory::Make("store_test");
  (*SqliteStore::Open(other.path(), {})).reset();
  std::filesystem::copy_file(other.path() / "store.sqlite", path,
                             std::filesystem::copy_options::overwrite_existing);
  Number("PRAGMA user_version = 3");
  EXPECT_THAT(refused(), HasSubstr("is the store of cluster")) << "and it keeps its old format";

  std::filesystem::remove(path);
  std::filesystem::remove(directory.path() / "store.identity");
  Open();
  EXPECT_NE(snapshot.cluster, before.cluster);
  EXPECT_GE(snapshot.epoch, before.epoch) << "no grant of the lost store may look like a new one";
}

TEST_F(SqliteStoreTest, ASecondCoordinatorIsRefused) {
  const auto second = SqliteStore::Open(directory.path(), {});
  ASSERT_FALSE(second);
  EXPECT_EQ(second.error().code, ErrorCode::kExhausted);
  EXPECT_THAT(second.error().message, HasSubstr("another coordinator"));
}

TEST_F(SqliteStoreTest, AFileOfAnotherFormatIsRefusedAndLeftAlone) {
  store.reset();
  {
    auto database = Database::Open(TestLocation(directory.path()), false);
    ASSERT_TRUE((*database)->Execute("PRAGMA user_version = 99"));
  }
  const auto opened = SqliteStore::Open(directory.path(), {});
  ASSERT_FALSE(opened);
  EXPECT_EQ(opened.error().code, ErrorCode::kCorrupt);
  EXPECT_THAT(opened.error().message, HasSubstr("format 99"));
}

TEST_F(SqliteStoreTest, ADamagedFileIsRefusedWithAdvice) {
  store.reset();
  ASSERT_TRUE(WriteFileAtomically(directory.path() / "store.sqlite", std::string(8192, 'x')));
  const auto opened = SqliteStore::Open(directory.path(), {});
  ASSERT_FALSE(opened);
  EXPECT_EQ(opened.error().code, ErrorCode::kCorrupt);
  EXPECT_THAT(opened.error().message, HasSubstr("backup"));
}

TEST_F(SqliteStoreTest, AFullDiskIsToldNothingIsLostAndItGoesOnWhenThereIsRoom) {
  PutAnything();
  dynamic_cast<SqliteStore&>(*store).LimitBytes(4096 * 8);
  Put({RunAdded{RunId(2), "big", GrammarSpec(), 0}});
  RunSpec big = GrammarSpec();
  big.suites[0].tasks[0].reference.assign(200'000, 'x');
  Put({RunAdded{RunId(3), "bigger", big, 0}});
  Await([&] { return !health.ok; });
  EXPECT_THAT(health.problem, HasSubstr("disk"));
  EXPECT_LT(stored, batches);
  Put({RunChanged{RunId(3), RunState::kCancelled, "host", 0, 0, 0, ""}});
  dynamic_cast<SqliteStore&>(*store).LimitBytes(0);
  AwaitStored();
  Await([&] { return health.ok; });
  RestartAgreesWithTheModel();
}

TEST_F(SqliteStoreTest, AnswersClientsAsTheModelDoes) {
  PutAnything();
  const auto best = std::get<BestTable>(Ask(GetBest{RunId(1)}));
  ASSERT_EQ(best.rows.size(), 1u);
  EXPECT_EQ(best.rows[0].task, TaskId("small/add"));
  EXPECT_EQ(best.rows[0].candidate, "candidate 1");
  const auto history = std::get<History>(Ask(GetHistory{RunId(1)}));
  EXPECT_EQ(history.evaluations.size(), 5u);
  EXPECT_EQ(history.steps.size(), 1u);
  EXPECT_EQ(std::get<StepsPage>(Ask(AskSteps{Id(0)})).steps.size(), 4u);
  const auto job = std::get<JobStatus>(Ask(GetJob{JobId(4)}));
  EXPECT_EQ(job.state, "queued");
  ASSERT_EQ(job.results.size(), 2u);
  EXPECT_FALSE(!job.results[0].empty());
  EXPECT_TRUE(!job.results[1].empty());
  ASSERT_EQ(job.failed.size(), 2u);
  EXPECT_EQ(job.failed[0].worker, "gpu-7/worker");
  EXPECT_FALSE(job.list);
  const auto whole = std::get<JobStatus>(Ask(GetJob{.job = JobId(4), .with_list = true}));
  ASSERT_TRUE(whole.list);
  EXPECT_EQ(whole.list->candidates.size(), 2u);
  EXPECT_EQ(whole.device, "auto");
  EXPECT_EQ(std::get<RequestFailed>(Ask(GetJob{JobId(77)})).code, "not_found");
}

TEST_F(SqliteStoreTest, AnEvaluationIsTheOneThatTheHistoryHasInItsPlace) {
  PutAnything();
  for (const uint64_t none : {0, 6}) {
    const auto failed = std::get<RequestFailed>(Ask(GetEvaluation{RunId(1), none}));
    EXPECT_EQ(failed.code, "not_found");
    EXPECT_THAT(failed.why, HasSubstr("no evaluation " + std::to_string(none)));
  }
  for (uint64_t number = 1; number <= 5; ++number) {
    const auto history = std::get<History>(Ask(GetHistory{RunId(1), number - 1, 1}));
    const auto judged = std::get<JudgedCandidate>(Ask(GetEvaluation{RunId(1), history.first + 1}));
    EXPECT_EQ(OutcomeName(judged.evaluation.outcome), history.evaluations.at(0).outcome);
    EXPECT_EQ(judged.task.id, TaskId("small/add"));
    EXPECT_THAT(judged.candidate, HasSubstr("candidate"));
  }
  const BestRow best = std::get<BestTable>(Ask(GetBest{RunId(1)})).rows.at(0);
  const auto again = std::get<JudgedCandidate>(Ask(GetEvaluation{RunId(1), best.number}));
  EXPECT_EQ(again.evaluation, best.evaluation);
  EXPECT_EQ(again.candidate, best.candidate);
}

TEST_F(SqliteStoreTest, AnEqualTaskOfManyListsIsStoredOnceAndGoesWithTheLast) {
  const auto tasks = [&] {
    const auto database = Database::Open(TestLocation(directory.path()), true);
    int64_t count = -1;
    EXPECT_TRUE((*database)->Each("SELECT count(*) FROM tasks", [&](const Row& row) -> Status {
      count = row.Int(0);
      return {};
    }));
    return count;
  };
  const auto put = [&](uint64_t job, const char* task) {
    const auto held = std::make_shared<const NumberedTask>(NumberedTask{job, {.id = TaskId(task)}});
    Put({JobAdded{JobId(job),
                  EvaluationPlan{"e" + std::to_string(job), "auto", {.candidates = {"a"}}}, held},
         JobChanged{JobId(job), JobState::kFinished, 1, 0, 0, ""}});
    AwaitStored();
  };
  put(1, "small/add");
  put(2, "small/add");
  put(3, "small/copy");
  EXPECT_EQ(tasks(), 2);
  Put({ListsDeleted{{JobId(1)}}});
  AwaitStored();
  EXPECT_EQ(tasks(), 2);
  Put({ListsDeleted{{JobId(2)}}});
  AwaitStored();
  EXPECT_EQ(tasks(), 1);
  put(4, "small/add");  // once more, though it was written before
  EXPECT_EQ(tasks(), 2);
  const auto job = std::get<JobStatus>(Ask(GetJob{.job = JobId(4), .with_list = true}));
  EXPECT_EQ(job.list->task.id, TaskId("small/add"));
}

TEST_F(SqliteStoreTest, ARunsFinalistsAreKnownAfterARestartWithWhatBecameOfThem) {
  PutAnything();
  PutFinalist(10, "candidate 1");
  AwaitStored();
  EXPECT_FALSE(Best().confirmation);
  RestartAgreesWithTheModel();
  EXPECT_EQ(std::get<EvaluationPlan>(snapshot.jobs.back().added.plan).model, "H200");
  PutFinalist(11, "another");  // no key either
  PutConfirmation(10, WrongOutput{});
  EXPECT_EQ(Best().candidate, "candidate 0");
  EXPECT_FALSE(Best().confirmation);
  PutFinalist(12, "candidate 0");
  PutConfirmation(12, Correct{{}, 1.5});
  EXPECT_EQ(Best().confirmation->outcome, Outcome(Correct{{}, 1.5}));
  EXPECT_EQ(std::get<JobStatus>(Ask(GetJob{JobId(12)})).results.size(), 1u);
  const auto history = std::get<History>(Ask(GetHistory{RunId(1)}));
  EXPECT_EQ(history.evaluations.size(), 5u) << "they are none of the run's evaluations";
  RestartAgreesWithTheModel();
}

TEST_F(SqliteStoreTest, TheNextBestIsFoundBehindManyCopiesOfOneThatFailed) {
  PutAnything();
  PutJob(20, Id(20));
  Steps copies = MakeTurns(TaskId("small/add"), 0, 40);
  for (size_t i = 0; i < copies.size(); i += 2) {
    std::get<Generation>(copies[i]).next = Candidate{"lucky"};
    std::get<Judged>(copies[i + 1]).evaluation.outcome = Correct{{}, 9};
  }
  PutSteps(20, Id(20), copies);
  PutFinalist(21, "lucky");
  PutConfirmation(21, Nondeterministic{"y"});
  EXPECT_EQ(Best().candidate, "candidate 1");
}

TEST_F(SqliteStoreTest, TheLeaderboardOutlivesListsAndRestarts) {
  PutAnything();
  const auto confirmed = [&](const std::string& text, double speedup, size_t task = 0) {
    Board board{.task = SmallSuite().tasks[task], .device = "a CPU", .toolkit = "g++ 12"};
    const Correct correct = MeasuredOn(board.task, speedup);
    board.kernels = {{.speedup = speedup,
                      .speedup_low = speedup,
                      .speedup_high = speedup,
                      .tenant = "vision",
                      .candidate = text + std::string(10'000, ' '),
                      .evaluation = {.outcome = correct, .depth = Depth::kConfirm}}};
    Put({KernelConfirmed{board}});
  };
  confirmed("a", 1.2);
  confirmed("b", 1.5, 1);
  confirmed("c", 1.4);
  confirmed("a", 1.9);  // lucky
  confirmed("d", 1.6);
  confirmed("d", 0);  // not correct this time
  for (int i = 0; i < 12; ++i) confirmed("slow" + std::to_string(i), 1 + 0.01 * i);
  Put({ListsDeleted{{JobId(4)}}});
  RestartAgreesWithTheModel();
  const auto board = std::get<Leaderboard>(Ask(GetLeaderboard{"copy"})).boards.at(0);
  ASSERT_EQ(board.kernels.size(), 12u);
  EXPECT_EQ(board.kernels[0].candidate[0], 'c');
  EXPECT_EQ(std::get<Leaderboard>(Ask(GetLeaderboard{})).boards.size(), 2u);
  EXPECT_EQ(std::get<Leaderboard>(Ask(GetLeaderboard{"small/add"})).boards.size(), 1u);
  EXPECT_EQ(std::get<Leaderboard>(Ask(GetLeaderboard{"opy"})).boards.size(), 0u);
  EXPECT_EQ(Number("SELECT count(*) FROM records WHERE job = 0"), 13) << "and none of others";
  Number(
      "UPDATE records SET payload = '0' WHERE job = 0 AND place = (SELECT min(kernel) FROM "
      "kernels)");
  QueryStore query{ClientId("c"), {1, GetLeaderboard{"copy"}}, {}, "", ""};
  answer.reset();
  store->Query(query);
  Await([&] { return answer.has_value(); });
  EXPECT_EQ(std::get<Leaderboard>(*answer).boards.at(0).kernels.size(), 11u)
      << "a damaged record hides no other";
}

TEST_F(SqliteStoreTest, AStreamIsReadInOrderFromAnyPlace) {
  PutAnything();
  auto reader = store->OpenReader();
  ASSERT_TRUE(reader);
  const auto entries = (*reader)->Read({RunId(1), 1, 10});
  ASSERT_TRUE(entries);
  ASSERT_EQ(entries->size(), 1u);
  EXPECT_EQ(entries->at(0).publish_seq, 1u);
  EXPECT_EQ((*reader)->Read({RunId(1), 0, 2})->size(), 2u);
  EXPECT_TRUE((*reader)->Read({RunId(9), 0, 2})->empty());
  const auto whole = Decode<Trajectory>(entries->at(0).payload);
  EXPECT_EQ(whole->steps, image.Steps({Id(0), 0}, 9).steps) << "small ones have their steps inside";
}

TEST_F(SqliteStoreTest, ADamagedStepHoldsUpNoStream) {
  PutAnything();
  Number("UPDATE records SET payload = '0' WHERE job = 1 AND place = 0");
  const auto reader = *store->OpenReader();
  const auto entries = reader->Read({RunId(1), 0, 10});
  ASSERT_TRUE(entries) << entries.error().message;
  ASSERT_EQ(entries->size(), 2u);
  EXPECT_FALSE(Decode<Trajectory>((*entries)[0].payload)->left_out);
  EXPECT_TRUE(Decode<Trajectory>((*entries)[1].payload)->left_out) << "its learner asks for them";
}

TEST_F(SqliteStoreTest, StepsOfALargeEpisodeAreReadPageByPage) {
  PutAnything();
  PutJob(10, Id(7));
  Steps steps = MakeTurns(TaskId("small/add"), 0, 12);
  for (size_t i = 0; i < steps.size(); i += 2) {
    auto& tokens = std::get<Generation>(steps[i]).prompt;
    tokens.resize(500'000);
    for (size_t t = 0; t < tokens.size(); ++t) tokens[t] = static_cast<int32_t>(t * (i + 1));
  }
  PutSteps(10, Id(7), steps);
  PutEnd(10, Id(7), 2);
  AwaitStored();
  auto reader = store->OpenReader();
  const auto entries = (*reader)->Read({RunId(1), 2, 1});
  const auto trajectory = Decode<Trajectory>(entries->at(0).payload);
  EXPECT_TRUE(trajectory->steps.empty());
  EXPECT_EQ(trajectory->left_out->steps, 24u);
  Steps read;
  int pages = 0;
  while (read.size() < steps.size()) {
    const StepsPage next = ReadPage(Id(7), static_cast<uint32_t>(read.size()));
    ASSERT_FALSE(next.steps.empty());
    read.insert(read.end(), next.steps.begin(), next.steps.end());
    ++pages;
  }
  EXPECT_EQ(read, steps);
  EXPECT_GT(pages, 2);
  EXPECT_TRUE(ReadPage(Id(7), 24).steps.empty());
  EXPECT_TRUE(ReadPage(Id(99), 0).steps.empty());
}

TEST_F(SqliteStoreTest, ALongTextIsKeptOnce) {
  PutAnything();
  const std::string source(10'000, 'x');
  for (uint64_t job : {10, 11}) {
    const TrajectoryId id = Id(static_cast<uint32_t>(job));
    PutJob(job, id);
    Steps steps = MakeTurns(TaskId("small/add"), 0, 2);
    for (size_t place : {0, 2}) std::get<Generation>(steps[place]).next = Candidate{source};
    PutSteps(job, id, steps);
  }
  AwaitStored();
  EXPECT_EQ(Number("SELECT count(*) FROM blobs"), 1);
  EXPECT_EQ(Number("SELECT count(*) FROM leaves WHERE blob = 1"), 4);
  EXPECT_LT(Number("SELECT sum(length(payload)) FROM records WHERE job >= 10"), 8000);
  EXPECT_EQ(ReadPage(Id(10), 0).steps, image.Steps({Id(10), 0}, 9).steps);
}

TEST_F(SqliteStoreTest, ABitThatFlippedOnTheDiskIsNoticed) {
  PutAnything();
  PutJob(10, Id(10));
  PutSteps(10, Id(10), MakeTurns(TaskId("small/add"), 0, 2));
  AwaitStored();
  EXPECT_FALSE(ReadPage(Id(10), 0).steps.empty());
  Number(
      "UPDATE records SET payload = CAST(substr(payload, 1, 99) || char(1) || substr(payload, 101) "
      "AS BLOB) WHERE job = 10 AND place = 0");
  EXPECT_TRUE(ReadPage(Id(10), 0).steps.empty()) << "rather nothing than something else";
}

TEST_F(SqliteStoreTest, NumbersThatFlippedOnTheDiskLeadNowhere) {
  PutAnything();
  PutJob(10, Id(10));
  Steps steps = MakeTurns(TaskId("small/add"), 0, 1);
  std::get<Generation>(steps[0]).next = Candidate{std::string(10'000, 'x')};
  PutSteps(10, Id(10), steps);
  AwaitStored();
  for (const std::string number :
       {"records SET size = size", "blobs SET size = size", "leaves SET at = at"})
    for (const int64_t change : {int64_t{1} << 50, int64_t{-30'000}, int64_t{7}}) {
      Number("UPDATE " + number + " + " + std::to_string(change));
      EXPECT_TRUE(ReadPage(Id(10), 0).steps.empty()) << number << " + " << change;
      Number("UPDATE " + number + " - " + std::to_string(change));
    }
  EXPECT_EQ(ReadPage(Id(10), 0).steps, steps);
}

TEST_F(SqliteStoreTest, ABrokenRecordHidesOneKernelAndNotTheBestOfARun) {
  PutAnything();
  ASSERT_EQ(Best().candidate, "candidate 1");
  PutFinalist(10, "candidate 1");
  PutConfirmation(10, Correct{{}, 1.5});
  PutFinalist(11, "candidate 0");
  PutConfirmation(11, Correct{{}, 1.2});
  const auto best = [&] {
    QueryStore query{ClientId("c"), {1, GetBest{RunId(1)}}, {}, "", ""};
    query.status.run = RunId(1);
    Tell([&] { answer.reset(); });
    store->Query(query);
    Await([&] { return answer.has_value(); });
    const auto* table = std::get_if<BestTable>(&*answer);
    return table == nullptr ? BestRow{} : table->rows.at(0);
  };
  const std::string broken = "UPDATE records SET payload = 'x' || payload WHERE ";
  Number(broken + "job = 10 AND place = 0");
  EXPECT_EQ(best().candidate, "candidate 1");
  EXPECT_FALSE(best().confirmation) << "it is judged once more";
  PutFinalist(12, "candidate 1");
  PutConfirmation(12, Correct{{}, 1.4});
  EXPECT_TRUE(best().confirmation) << "and that is enough";
  Number(broken + "place = 3");  // every verdict on a candidate 1
  EXPECT_EQ(best().candidate, "candidate 0");
}

TEST_F(SqliteStoreTest, TheBestKernelIsToldWhateverStoodBeforeItsEvaluation) {
  PutAnything();
  PutJob(10, Id(10));
  Steps steps = MakeTurns(TaskId("small/add"), 0, 1);
  steps.insert(steps.begin() + 1, ToolCall{.name = "budget"});
  PutSteps(10, Id(10), steps);
  AwaitStored();
  EXPECT_TRUE(std::holds_alternative<BestTable>(Ask(GetBest{RunId(1)})));
}

TEST_F(SqliteStoreTest, ManyBatchesShareATransactionAndAllBecomeDurable) {
  PutAnything();
  for (uint64_t id = 10; id < 400; ++id)
    Put({JobAdded{JobId(id), EpisodePlan{{RunId(1), GroupId(id), 0}, TaskId("small/add"), 2}}});
  RestartAgreesWithTheModel();
}

}  // namespace
}  // namespace warpsmith
