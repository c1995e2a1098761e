#include "coordinator/shell/step_pruner.h"

#include <gmock/gmock.h>

#include "common/runtime/files.h"
#include "common/wire/codec.h"
#include "coordinator/core/store_image.h"
#include "coordinator/core/testing.h"
#include "coordinator/shell/sqlite_archive.h"
#include "coordinator/shell/sqlite_queries.h"
#include "coordinator/shell/testing_store.h"

namespace warpsmith {
namespace {

class StepPrunerTest : public testing::Test {
 protected:
  static constexpr int64_t kLimitBytes = 512 << 10;
  static constexpr size_t kLogBytes = 32 << 10;

  explicit StepPrunerTest(const RunSpec& spec = GrammarSpec()) {
    Write({RunAdded{run_, "key", spec, 17}, LineForked{run_, {}, 1}});
  }

  // Commits the records and closes the store.
  void Write(std::vector<Record> records) {
    image_.Apply(records);
    const auto store = *OpenTestStore(home_.path(), {.keep = {.bytes = limit_bytes_}});
    ASSERT_TRUE(store->BeginEpoch());
    store->Start(
        {[](Stored) {}, [](const StoreHealth& health) { ADD_FAILURE() << health.problem; }});
    store->Write({1, std::move(records)});
  }

  enum class Progress : uint8_t { kRunning, kUnconsumed, kConsumed };

  // Adds episodes of one turn whose logs do not compress. Episode n belongs to group n.
  void AddEpisodes(int count, Progress progress, double speedup = 1) {
    const TaskId task("small/add");
    std::vector<Record> records;
    for (int i = 0; i < count; ++i) {
      const TrajectoryId id{run_, GroupId(episodes_), 0};
      const JobId job(++episodes_);
      Steps steps = MakeTurns(task, static_cast<int>(id.group.value()), 1);
      Evaluation& evaluation = std::get<Judged>(steps.back()).evaluation;
      std::get<Correct>(evaluation.outcome).speedup = speedup;
      evaluation.log.resize(kLogBytes);
      for (char& letter : evaluation.log) {
        noise_ = noise_ * 6364136223846793005U + 1;
        letter = static_cast<char>('!' + (noise_ >> 33) % 90);
      }
      records.insert(records.end(), {JobAdded{job, EpisodePlan{id, task, 1}},
                                     StepsAccepted{job, id, task, {}, steps}});
      if (progress == Progress::kRunning) continue;
      Trajectory trajectory{.id = id, .task = task, .left_out = EpisodeSummary{}};
      for (const Step& step : steps) Count(step, *trajectory.left_out);
      records.insert(records.end(), {TrajectoryAccepted{job, published_, trajectory},
                                     JobChanged{job, JobState::kFinished}});
      if (progress == Progress::kConsumed)
        records.emplace_back(TrajectoryConsumed{run_, published_, Fate::kTrained, {1, 1}});
      ++published_;
    }
    Write(std::move(records));
  }
  // Writes more than twice the limit, in commits of a fraction of it.
  void Overflow() {
    for (int commit = 0; commit < 12; ++commit) AddEpisodes(4, Progress::kConsumed);
  }

  [[nodiscard]] std::unique_ptr<Database> Connect() const {
    return ConnectToTestStore(home_.path());
  }
  [[nodiscard]] uint64_t StoreBytes() const {
    if (TestPostgres() == nullptr) return std::filesystem::file_size(TestLocation(home_.path()));
    const auto stored = *Connect()->Find(
        "SELECT (SELECT sum(length(payload)) FROM records) + (SELECT sum(length(bytes)) FROM "
        "blobs)");
    EXPECT_EQ(Connect()->UsedBytes(), stored.value_or(0));
    return static_cast<uint64_t>(stored.value_or(0));
  }
  [[nodiscard]] bool HasSteps(uint64_t episode) const {
    return !StepsOf(*Connect(), {{run_, GroupId(episode), 0}, 0})->steps.empty();
  }
  [[nodiscard]] Result<ClientReply> Ask(ClientRequest request) const {
    return AnswerQuery(*Connect(), {ClientId("c"), {1, std::move(request)}, {.run = run_}});
  }

  RunId run_{1};
  TempDirectory home_ = *TempDirectory::Make("step_pruner");
  StoreImage image_{"model"};
  int64_t limit_bytes_ = kLimitBytes;
  uint64_t episodes_ = 0;
  uint64_t published_ = 0;
  uint64_t noise_ = 1;
};

TEST_F(StepPrunerTest, KeepsEverythingWithoutALimit) {
  limit_bytes_ = 0;
  Overflow();
  EXPECT_GT(StoreBytes(), 2 * kLimitBytes);
  for (uint64_t episode = 0; episode < episodes_; ++episode) EXPECT_TRUE(HasSteps(episode));
}

TEST_F(StepPrunerTest, BoundsTheFileOfARunningRunAndKeepsItsCounters) {
  Overflow();
  EXPECT_LT(StoreBytes(), kLimitBytes * 3 / 2);
  EXPECT_FALSE(HasSteps(10));
  EXPECT_TRUE(HasSteps(episodes_ - 1));
  EXPECT_TRUE(CheckTestStore(home_.path()));
  EXPECT_EQ(std::get<History>(*Ask(GetHistory{run_})).evaluations.size(), episodes_);

  const Snapshot snapshot = *(*OpenTestStore(home_.path(), {}))->BeginEpoch();
  EXPECT_EQ(snapshot.runs, image_.BeginEpoch().runs);
}

// Run 1 belongs to an unbound client, and run 2 to the tenant `vision`.
class TenantPruningTest : public StepPrunerTest {
 protected:
  TenantPruningTest() {
    AddEpisodes(5, Progress::kConsumed);
    run_ = RunId(2);
    published_ = 0;
    Write({RunAdded{run_, "vision\nkey", GrammarSpec(), 17}, LineForked{run_, {}, 1}});
  }
  // The first three episodes have the best kernels, which are kept anyway.
  [[nodiscard]] bool FirstRunHasAllSteps() const {
    return !StepsOf(*Connect(), {{RunId(1), GroupId(3), 0}, 0})->steps.empty();
  }
};

TEST_F(TenantPruningTest, SparesTheOlderEpisodesOfATenantBelowItsShare) {
  Overflow();
  EXPECT_LT(StoreBytes(), kLimitBytes * 3 / 2);
  EXPECT_FALSE(HasSteps(10));
  EXPECT_TRUE(FirstRunHasAllSteps());
}

TEST_F(TenantPruningTest, SparesNoTenantIfNothingElseCanBeDeleted) {
  AddEpisodes(24, Progress::kUnconsumed);
  EXPECT_FALSE(FirstRunHasAllSteps());
}

class ArchivePruningTest : public StepPrunerTest {
 protected:
  ArchivePruningTest()
      : StepPrunerTest({.policy = "trained_llm", .policy_settings = {{"archive", "8"}}}) {}
};

TEST_F(ArchivePruningTest, KeepsTheArchiveOfAnUnfinishedGroup) {
  for (int i = 0; i < 8; ++i) AddEpisodes(1, Progress::kConsumed, 1 + i % 5);
  const ArchiveQuery query{run_, TaskId("small/add"), GroupId(episodes_), 8};
  AddEpisodes(1, Progress::kRunning, 9);
  const std::vector<ArchivedKernel> archive = image_.Archive(query);
  ASSERT_EQ(archive.size(), 8U);
  EXPECT_EQ(archive[0].candidate, "candidate 4");
  Overflow();
  EXPECT_FALSE(HasSteps(20));
  EXPECT_EQ(*ArchiveOf(*Connect(), query), archive);

  Write({JobChanged{JobId(9), JobState::kCancelled}});
  Overflow();
  const std::vector<ArchivedKernel> pruned = *ArchiveOf(*Connect(), query);
  EXPECT_LT(pruned.size(), archive.size());
  EXPECT_EQ(pruned.at(0), archive[0]);
}

TEST_F(ArchivePruningTest, AContinuedRunSeesTheGroupsThatItHasNotRepeated) {
  for (int i = 1; i <= 3; ++i) AddEpisodes(1, Progress::kConsumed, i);
  const RunId later(run_.value() + 1);
  const TaskId task("small/add");
  const TrajectoryId id{later, GroupId(2), 0};
  Write({RunAdded{later, "later", GrammarSpec(), 18}, JobAdded{JobId(9), EpisodePlan{id, task, 1}},
         StepsAccepted{JobId(9), id, task, {}, MakeTurns(task, 7, 1)}});
  for (const bool continues : {false, true}) {
    const ArchiveQuery query{later, task, GroupId(3), 8, continues, {run_}};
    const std::vector<ArchivedKernel> archive = *ArchiveOf(*Connect(), query);
    EXPECT_EQ(archive, image_.Archive(query));
    std::vector<std::string> kernels;
    kernels.reserve(archive.size());
    for (const ArchivedKernel& kernel : archive) kernels.push_back(kernel.candidate);
    EXPECT_THAT(kernels,
                testing::UnorderedElementsAre("candidate 0", "candidate 1", "candidate 7"));
  }
}

TEST_F(ArchivePruningTest, KeepsTheArchiveThatAContinuedRunDrawsFrom) {
  for (int i = 0; i < 8; ++i) AddEpisodes(1, Progress::kConsumed, 2 + i);
  const RunId later(run_.value() + 1);
  const TaskId task("small/add");
  const RunSpec spec{
      .policy = "trained_llm",
      .policy_settings = {{"archive", "8"}, {"start_run", "1"}, {"start_state", "all"}}};
  Write({RunAdded{later, "later", spec, 18},
         JobAdded{JobId(1000), EpisodePlan{{later, GroupId(8), 0}, task, 1}}});
  const ArchiveQuery query{later, task, GroupId(8), 8, false, {run_}};
  const std::vector<ArchivedKernel> archive = *ArchiveOf(*Connect(), query);
  ASSERT_EQ(archive.size(), 8U);
  Overflow();
  EXPECT_FALSE(HasSteps(20));
  EXPECT_EQ(*ArchiveOf(*Connect(), query), archive);
}

class PuctPruningTest : public StepPrunerTest {
 protected:
  PuctPruningTest()
      : StepPrunerTest(
            {.policy = "llm", .policy_settings = {{"archive", "8"}, {"archive_choice", "puct"}}}) {}
};

TEST_F(PuctPruningTest, TheStoreChoosesAsItsImageDoesAndKeepsThatChoice) {
  for (int i = 0; i < 8; ++i) AddEpisodes(1, Progress::kConsumed, 1 + i % 5);
  const ArchiveQuery query{run_, TaskId("small/add"), GroupId(episodes_), 8, true};
  AddEpisodes(1, Progress::kRunning, 9);
  const std::vector<ArchivedKernel> archive = image_.Archive(query);
  ASSERT_EQ(archive.size(), 8U);
  Overflow();
  EXPECT_EQ(*ArchiveOf(*Connect(), query), archive);

  Write({JobChanged{JobId(9), JobState::kCancelled}});
  Overflow();
  EXPECT_THAT(*ArchiveOf(*Connect(), query),
              testing::SizeIs(testing::AllOf(testing::Gt(0U), testing::Lt(8U))));
}

TEST_F(PuctPruningTest, KeepsTheStepsToTheBestKernel) {
  for (const double speedup : {2, 3, 4, 1, 5, 6, 7}) AddEpisodes(1, Progress::kConsumed, speedup);
  Overflow();
  for (uint64_t episode = 0; episode < 7; ++episode)
    EXPECT_EQ(HasSteps(episode), episode != 3) << episode;
}

TEST_F(StepPrunerTest, PrunesNoMoreThanTheLimitRequires) {
  for (int commit = 0; commit < 12; ++commit) {
    AddEpisodes(4, Progress::kConsumed);
    for (uint64_t age = 1; age <= 4; ++age) EXPECT_TRUE(HasSteps(episodes_ - age)) << episodes_;
  }
}

TEST_F(StepPrunerTest, KeepsWhatTrainingStillNeedsUntilItIsConsumed) {
  AddEpisodes(3, Progress::kConsumed, 9);
  AddEpisodes(1, Progress::kUnconsumed);
  AddEpisodes(1, Progress::kRunning);
  Overflow();
  EXPECT_TRUE(HasSteps(3));
  EXPECT_TRUE(HasSteps(4));
  Write({TrajectoryConsumed{run_, 3, Fate::kTrained, {1, 2}}});
  Overflow();
  EXPECT_FALSE(HasSteps(3));
  EXPECT_TRUE(HasSteps(4));
}

TEST_F(StepPrunerTest, KeepsTheBestKernelsOfATask) {
  AddEpisodes(5, Progress::kConsumed);
  AddEpisodes(1, Progress::kConsumed, 9);
  Overflow();
  const BestRow best = std::get<BestTable>(*Ask(GetBest{run_})).rows.at(0);
  EXPECT_EQ(best.candidate, "candidate 5");
  EXPECT_TRUE(Ask(GetEvaluation{run_, best.number}));
}

TEST_F(StepPrunerTest, NamesTheSettingWhenAPrunedEvaluationIsRequested) {
  Overflow();
  const Result<ClientReply> reply = Ask(GetEvaluation{run_, 11});
  ASSERT_FALSE(reply);
  EXPECT_EQ(reply.error().code, ErrorCode::kNotFound);
  EXPECT_THAT(reply.error().message, testing::HasSubstr("keep_store_mb"));
}

TEST_F(StepPrunerTest, APageOfEvaluationsCountsThePrunedOnes) {
  Overflow();
  const auto page = std::get<RunEvaluations>(*Ask(GetRunEvaluations{run_, 10, 1}));
  EXPECT_EQ(page, (RunEvaluations{.deleted = 1, .next = 11, .more = true}));
}

// A learner that falls back to an older checkpoint reads consumed episodes again.
TEST_F(StepPrunerTest, APrunedEpisodeDoesNotBlockTheStream) {
  Overflow();
  const auto entries = ReadStream(*Connect(), {run_, 10, 4});
  ASSERT_TRUE(entries) << entries.error().message;
  EXPECT_EQ(entries->size(), 4U);
}

TEST_F(StepPrunerTest, StopsWhenNothingCanBePruned) {
  AddEpisodes(24, Progress::kUnconsumed);
  const auto database = ConnectToTestStore(home_.path());
  EXPECT_EQ(StepPruner().Prune(*database, kLimitBytes), false);
  for (uint64_t episode = 0; episode < episodes_; ++episode) EXPECT_TRUE(HasSteps(episode));
}

TEST(StoreLimitTest, AppliesTheSmallerOfBytesAndAShareOfTheFileSystem) {
  const auto directory = std::filesystem::temp_directory_path();
  const auto half = static_cast<double>(std::filesystem::space(directory).capacity) / 2;
  EXPECT_EQ(StoreLimit{}.BytesIn(directory), 0);
  EXPECT_NEAR(static_cast<double>(StoreLimit{.percent = 50}.BytesIn(directory)), half, half / 100);
  EXPECT_EQ((StoreLimit{.bytes = 7, .percent = 50}.BytesIn(directory)), 7);
  EXPECT_EQ((StoreLimit{.bytes = 7, .percent = 50}.BytesIn(directory / "missing/folder")), 7);
}

}  // namespace
}  // namespace warpsmith
