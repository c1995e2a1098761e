#include "coordinator/shell/store_care.h"

#include <gmock/gmock.h>

#include <fstream>
#include <thread>

#include "common/runtime/files.h"
#include "coordinator/core/testing.h"
#include "coordinator/shell/sqlite_store.h"
#include "coordinator/shell/testing_sqlite.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

class StoreCareTest : public testing::Test {
 protected:
  Snapshot Open() {
    store = *SqliteStore::Open(home.path(), {});
    const Snapshot snapshot = *store->BeginEpoch();
    store->Start({[](Stored) {}, [](StoreHealth) {}, [](const ClientId&, ClientAnswer) {},
                  [](const StepsReader&, StepsPage) {}});
    return snapshot;
  }
  void PutJob(uint64_t job) {
    const TrajectoryId id{RunId(1), GroupId(job), 0};
    std::vector<Record> records;
    if (job == 1) records.push_back(RunAdded{RunId(1), "key", GrammarSpec(), 17});
    records.push_back(JobAdded{JobId(job), EpisodePlan{id, TaskId("small/add"), 2}});
    records.push_back(StepsAccepted{
        JobId(job), id, TaskId("small/add"), {}, MakeTurns(TaskId("small/add"), 0, 2)});
    store->Write({job, std::move(records)});
  }

  std::string WhyRefused() {
    const auto opened = SqliteStore::Open(home.path(), {});
    return opened ? "" : opened.error().message;
  }
  static void Copy(const std::filesystem::path& from, const std::filesystem::path& to) {
    std::filesystem::copy_file(from, to, std::filesystem::copy_options::overwrite_existing);
  }

  static int64_t JobsIn(const std::filesystem::path& directory) {
    int64_t jobs = 0;
    const auto database = *Database::Open((directory / "store.sqlite").string(), true);
    EXPECT_TRUE(database->Each("SELECT count(*) FROM jobs", [&](const Row& row) -> Status {
      jobs = row.Int(0);
      return {};
    }));
    return jobs;
  }

  TempDirectory home = *TempDirectory::Make("store_care");
  std::filesystem::path file = home.path() / "store.sqlite";
  std::filesystem::path backup = home.path() / "backups" / "monday.sqlite";
  std::unique_ptr<SqliteStore> store;
};

TEST_F(StoreCareTest, ABackupMadeWhileTheStoreIsUsedTakesItsPlaceLater) {
  const std::string cluster = Open().cluster;
  PutJob(1);
  store.reset();
  Open();
  ASSERT_TRUE(BackUpStore(home.path(), backup));
  EXPECT_EQ(BackUpStore(home.path(), backup).error().code, ErrorCode::kInvalidInput);
  PutJob(2);
  EXPECT_EQ(RestoreStore(backup, home.path()).error().code, ErrorCode::kExhausted) << "it is used";
  store.reset();
  const Snapshot both = Open();
  EXPECT_EQ(both.jobs.size(), 2u);
  store.reset();

  const auto restored = RestoreStore(backup, home.path());
  ASSERT_TRUE(restored) << restored.error().message;
  const Snapshot first = Open();
  EXPECT_EQ(first.jobs.size(), 1u);
  EXPECT_EQ(first.cluster, cluster);
  EXPECT_GT(first.epoch, both.epoch) << "what was granted since the backup is not granted again";
  EXPECT_TRUE(CheckStore(home.path() / "store.sqlite.replaced")) << "nothing is thrown away";
}

TEST_F(StoreCareTest, AStoreThatLostItsLogIsRefusedUntilItIsRestored) {
  Open();
  PutJob(1);
  store.reset();
  const uint64_t epoch = Open().epoch;
  PutJob(2);
  const auto without_log = home.path() / "without_log";
  Copy(file, without_log);
  store.reset();
  Copy(without_log, file);
  EXPECT_THAT(WhyRefused(), HasSubstr("older copy"));
  EXPECT_THAT(WhyRefused(), HasSubstr("warpsmith restore " + file.string())) << "and again";
  ASSERT_TRUE(RestoreStore(file, home.path()));
  const Snapshot restored = Open();
  EXPECT_EQ(restored.jobs.size(), 1u);
  EXPECT_GT(restored.epoch, epoch);
}

TEST_F(StoreCareTest, ABackupThatIsCopiedOverTheStoreIsRefusedThoughItsEpochIsTheNewest) {
  Open();
  ASSERT_TRUE(BackUpStore(home.path(), backup));
  PutJob(1);
  store.reset();
  Copy(backup, file);
  EXPECT_THAT(WhyRefused(), HasSubstr("older copy"));
  std::filesystem::remove(home.path() / "store.identity");
  Open();
  store.reset();
  EXPECT_EQ(WhyRefused(), "") << "where nothing was before it has become the store";
}

TEST_F(StoreCareTest, NumbersThatWereGivenSinceABackupAreNotGivenAgain) {
  Open();
  ASSERT_TRUE(BackUpStore(home.path(), backup));
  for (const uint64_t job : {1, 2}) PutJob(job);
  store.reset();
  std::filesystem::remove(file);  // nobody can tell which those were
  ASSERT_TRUE(RestoreStore(backup, home.path()));
  const Snapshot restored = Open();
  EXPECT_GE(restored.highest.run, 1u);
  EXPECT_GE(restored.highest.job, 2u);
  store.reset();
  ASSERT_TRUE(RestoreStore(backup, home.path()));
  const Snapshot again = Open();
  EXPECT_GT(again.highest.run, restored.highest.run);
  EXPECT_GT(again.highest.job, restored.highest.job);
  store.reset();
  std::filesystem::remove(file);  // lost again, and there is no newer backup
  ASSERT_TRUE(RestoreStore(backup, home.path()));
  const Snapshot third = Open();
  EXPECT_GT(third.highest.run, again.highest.run);
  EXPECT_GT(third.highest.job, again.highest.job);
  EXPECT_GT(again.lost.learner, restored.lost.learner);
  EXPECT_GT(third.lost.learner, again.lost.learner);
}

TEST_F(StoreCareTest, EveryLaterStartKnowsOfARestore) {
  const Snapshot before = Open();
  EXPECT_EQ(before.lost, LostHistory{});
  ASSERT_TRUE(BackUpStore(home.path(), backup));
  store.reset();
  ASSERT_TRUE(RestoreStore(backup, home.path()));
  const Snapshot restored = Open();
  EXPECT_GE(restored.lost.epoch, before.epoch);
  EXPECT_LT(restored.lost.epoch, restored.epoch);
  store.reset();
  EXPECT_EQ(Open().lost, restored.lost);
}

TEST_F(StoreCareTest, HoweverOftenOneRestoresNoStoreIsLost) {
  Open();
  PutJob(1);
  store.reset();
  ASSERT_TRUE(BackUpStore(home.path(), backup));
  Open();
  PutJob(2);
  store.reset();
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(RestoreStore(backup, home.path()));
  // The one that the first of them replaced.
  ASSERT_TRUE(RestoreStore(home.path() / "store.sqlite.replaced", home.path()));
  EXPECT_EQ(Open().jobs.size(), 2u);
}

TEST_F(StoreCareTest, WhatStandsInTheLogBesideACopyIsRestoredToo) {
  Open();
  PutJob(1);
  // As after a loss of power: files copied while the store is in use.
  while (JobsIn(home.path()) == 0) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  const auto copy = home.path() / "copies" / "store.sqlite";
  std::filesystem::create_directories(copy.parent_path());
  for (const char* part : {"", "-wal"})
    std::filesystem::copy_file(home.path() / (std::string("store.sqlite") + part),
                               copy.string() + part);
  store.reset();
  const TempDirectory other = *TempDirectory::Make("store_care");
  ASSERT_TRUE(RestoreStore(copy, other.path()));
  EXPECT_EQ(JobsIn(other.path()), 1);
}

TEST_F(StoreCareTest, InANewPlaceEpochsGoOnAboveThoseOfTheOld) {
  Open();
  store.reset();
  ASSERT_TRUE(BackUpStore(home.path(), backup));
  {
    auto database = *Database::Open(backup.string(), false);
    ASSERT_TRUE(database->Execute("UPDATE meta SET value = 5 WHERE key = 'epoch'"));
  }
  const TempDirectory other = *TempDirectory::Make("store_care");
  ASSERT_TRUE(RestoreStore(backup, other.path()));
  EXPECT_GT((*SqliteStore::Open(other.path(), {}))->BeginEpoch()->epoch, 1000u)
      << "the old place may have had any number of lives since";
}

TEST_F(StoreCareTest, AnotherFileThanAStoreIsRefused) {
  {
    auto database = *Database::Open((home.path() / "mine.sqlite").string(), false);
    ASSERT_TRUE(database->Execute("CREATE TABLE songs (name TEXT)"));
  }
  const Status refused = CheckStore(home.path() / "mine.sqlite");
  EXPECT_EQ(refused.error().code, ErrorCode::kInvalidInput) << refused.error().message;
}

TEST_F(StoreCareTest, WhatIsDeletedWhileAStoreIsCheckedIsNoDamage) {
  Open();
  for (uint64_t job = 1; job <= 10; ++job) PutJob(job);
  store.reset();
  const auto coordinator = *Database::Open(file.string(), false);
  const SqliteWatch watch([&](int) {
    EXPECT_TRUE(
        coordinator->Run("DELETE FROM records WHERE record = (SELECT max(record) FROM records)"));
  });
  const Status checked = CheckStore(file);
  EXPECT_TRUE(checked) << checked.error().message;
}

TEST_F(StoreCareTest, DamageIsFoundAndNeverRestored) {
  Open();
  PutJob(1);
  store.reset();
  ASSERT_TRUE(CheckStore(file));
  std::string bytes = *ReadFile(file);
  const size_t at = bytes.find("small/add");  // in a record
  ASSERT_NE(at, std::string::npos);
  size_t found = 0, flips = 0;
  for (size_t place = 4096; place + 64 < bytes.size(); place += bytes.size() / 40, ++flips) {
    std::string flipped = bytes;
    flipped[place] = static_cast<char>(flipped[place] ^ 4);
    ASSERT_TRUE(WriteFileAtomically(backup, flipped));
    if (!CheckStore(backup)) ++found;
  }
  EXPECT_GT(found, 0u) << flips;
  bytes.resize(bytes.size() / 2);
  ASSERT_TRUE(WriteFileAtomically(backup, bytes));
  EXPECT_EQ(RestoreStore(backup, home.path()).error().code, ErrorCode::kCorrupt);
  EXPECT_EQ(CheckStore(home.path() / "nothing").error().code, ErrorCode::kNotFound);
  EXPECT_TRUE(CheckStore(file));
}

}  // namespace
}  // namespace warpsmith
