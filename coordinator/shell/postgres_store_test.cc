#include "coordinator/shell/postgres_store.h"

#include <gtest/gtest.h>

#include <atomic>
#include <set>
#include <thread>

#include "coordinator/shell/postgres_dialect.h"
#include "coordinator/shell/testing_store.h"

namespace warpsmith {
namespace {

TEST(PostgresDialect, NumbersParametersAsSqliteDoesAndDropsHints) {
  EXPECT_EQ(PostgresStatement("SELECT ?2, ?, ?1, ? FROM a INDEXED BY i CROSS JOIN b USING (x) "
                              "CROSS JOIN c WHERE y"),
            "SELECT $2, $3, $1, $4 FROM a JOIN b USING (x) CROSS JOIN c WHERE y");
}

std::set<std::string> FirstColumnOf(Database& db, const char* query) {
  std::set<std::string> texts;
  EXPECT_TRUE(db.Each(query, [&](const Row& row) {
    texts.insert(row.Text(0));
    return Status();
  }));
  return texts;
}

// tests/integration/shared_cluster/test_postgres.py starts the server, and runs the tests below.
TEST(DISABLED_PostgresTables, HaveTheColumnsIndexesAndTriggersOfSqlite) {
  const auto sqlite = Database::Open(":memory:", false).value();
  ASSERT_TRUE(PrepareSqliteTables(*sqlite, ""));
  const auto expected = FirstColumnOf(*sqlite, R"sql(
    SELECT t.name || '.' || c.name || ' ' || (c."notnull" OR c.pk > 0) || ' ' || CASE c.type
      WHEN 'REAL' THEN 'float8' WHEN 'TEXT' THEN 'bytea' WHEN 'BLOB' THEN 'bytea' ELSE 'int8' END
    FROM sqlite_master AS t, pragma_table_info(t.name) AS c WHERE t.type = 'table'
    UNION SELECT tbl_name || ' ' || name FROM sqlite_master
    WHERE type IN ('index', 'trigger') AND sql IS NOT NULL)sql");
  EXPECT_FALSE(expected.empty());
  EXPECT_EQ(FirstColumnOf(*EmptyTestStore(), R"sql(
    SELECT table_name || '.' || column_name || ' ' || (is_nullable = 'NO')::int || ' ' || udt_name
    FROM information_schema.columns WHERE table_schema = current_schema()
    UNION SELECT tablename || ' ' || indexname FROM pg_indexes
    WHERE schemaname = current_schema() AND indexname !~ '_(pkey|key)$'
    UNION SELECT event_object_table || ' ' || trigger_name FROM information_schema.triggers
    WHERE trigger_schema = current_schema() AND trigger_name !~ '_freed$')sql"),
            expected);
}

class DISABLED_PostgresLeader : public testing::Test {  // NOLINT(readability-identifier-naming)
 protected:
  struct Leader {
    explicit Leader(const std::string& url) {
      // A long interval keeps the heartbeat from noticing a successor before the writer does.
      store = *OpenPostgresStore(url, {.retry = std::chrono::milliseconds(5)},
                                 {.takeover = std::chrono::hours(1)});
      snapshot = *store->BeginEpoch();
      store->Start({[this](Stored done) { stored = done.batch; },
                    [this](const StoreHealth& health) { failures += health.ok ? 0 : 1; }});
    }
    void Write(uint64_t batch) const {
      store->Write({batch, {LearnerRegistered{batch, std::to_string(batch)}}});
    }

    std::atomic<uint64_t> stored = 0;
    std::atomic<int> failures = 0;
    Snapshot snapshot;
    std::unique_ptr<SqlStore> store;
  };

  static void Await(const std::function<bool()>& condition) {
    while (!condition()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  void EndLeadersSession() {
    if (const auto holder = *LeaderLockHolder(*db))
      ASSERT_TRUE(db->Run("SELECT pg_terminate_backend(?::int)", *holder));
  }
  int64_t Learners() { return db->Find("SELECT count(*) FROM learners")->value_or(0); }

  TempDirectory folder = *TempDirectory::Make("leader");
  std::string url = TestLocation(folder.path());
  std::unique_ptr<Database> db = ConnectToTestStore(folder.path());
};

TEST_F(DISABLED_PostgresLeader, AStandbyWaitsWhileTheLeaderLives) {
  const Leader leader(url);
  int attempts = 0;
  const auto standby = OpenPostgresStore(url, {}, {.keep_waiting = [&](const Status& database) {
                                           return database.has_value() && ++attempts < 3;
                                         }});
  EXPECT_EQ(*standby, nullptr);
  EXPECT_EQ(attempts, 3);
}

TEST_F(DISABLED_PostgresLeader, AFormerLeaderNeverWritesAgainEvenWithTheLock) {
  Leader first(url);
  first.Write(1);
  Await([&] { return first.stored == 1; });
  EndLeadersSession();
  EXPECT_GT(Leader(url).snapshot.epoch, first.snapshot.epoch);
  first.Write(2);
  Await([&] { return !first.store->CheckLeadership(); });
  first.store.reset();
  EXPECT_EQ(first.stored, 1U);
  EXPECT_EQ(Learners(), 1);
}

TEST_F(DISABLED_PostgresLeader, WritesEachBatchOnceWheneverItsSessionEnds) {
  Leader leader(url);
  Random random(7);
  constexpr uint64_t kBatches = 200;
  for (uint64_t batch = 1; batch <= kBatches; ++batch) {
    leader.Write(batch);
    std::this_thread::sleep_for(std::chrono::microseconds(random.Below(1000)));
    if (batch % 4 == 0) EndLeadersSession();
    Await([&] { return leader.stored == batch; });
  }
  EXPECT_EQ(Learners(), kBatches);  // A repeated batch would have violated the table's key.
  EXPECT_TRUE(leader.store->CheckLeadership());
}

TEST_F(DISABLED_PostgresLeader, StopsIfTheDatabaseHasLostACommit) {
  Leader leader(url);
  leader.Write(1);
  Await([&] { return leader.stored == 1; });
  ASSERT_TRUE(db->Execute("UPDATE meta SET value = value - 1 WHERE key = 'commits'"));
  leader.Write(2);
  Await([&] { return leader.failures > 0; });
  EXPECT_EQ(leader.store->CheckLeadership().error().code, ErrorCode::kCorrupt);
}

}  // namespace
}  // namespace warpsmith
