#include "coordinator/shell/sqlite.h"

#include <gmock/gmock.h>

#include "common/runtime/files.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

class SqliteTest : public testing::Test {
 protected:
  std::unique_ptr<SqliteDatabase> Open(bool read_only = false) {
    auto opened = SqliteDatabase::Open(path, read_only);
    EXPECT_TRUE(opened) << opened.error().message;
    EXPECT_TRUE((*opened)->Execute("PRAGMA busy_timeout = 0"));
    return std::move(*opened);
  }
  static void Says(const Status& status, ErrorCode kind, const std::string& advice) {
    ASSERT_FALSE(status);
    EXPECT_EQ(status.error().code, kind);
    EXPECT_THAT(status.error().message, HasSubstr(advice));
  }

  TempDirectory home = *TempDirectory::Make("sqlite");
  std::string path = (home.path() / "store.sqlite").string();
  std::unique_ptr<SqliteDatabase> database = Open();
};

TEST_F(SqliteTest, EachTroubleHasItsOwnAdvice) {
  ASSERT_TRUE(database->Execute("CREATE TABLE t (x); PRAGMA max_page_count = 1"));
  Says(database->Execute("INSERT INTO t VALUES (zeroblob(100000))"), ErrorCode::kExhausted,
       "free disk space");
  Says(Open(/*read_only=*/true)->Execute("INSERT INTO t VALUES (1)"), ErrorCode::kExhausted,
       "writable");
  ASSERT_TRUE(database->Execute("BEGIN IMMEDIATE"));
  Says(Open()->Execute("BEGIN IMMEDIATE"), ErrorCode::kUnavailable, "another process");
  const auto nowhere = SqliteDatabase::Open((home.path() / "no" / "folder").string(), false);
  ASSERT_FALSE(nowhere);
  EXPECT_THAT(nowhere.error().message, HasSubstr("folder must exist"));
  ASSERT_TRUE(WriteFileAtomically(path, std::string(8192, 'x')));
  Says(Open()->Execute("SELECT * FROM t"), ErrorCode::kCorrupt, "warpsmith restore");
}

TEST_F(SqliteTest, ACheckpointThatIsDeferredComesWhenItsOwnerSaysSo) {
  ASSERT_TRUE(database->Execute("PRAGMA journal_mode = WAL; CREATE TABLE t (x)"));
  ASSERT_TRUE(database->DeferCheckpoints());
  ASSERT_TRUE(database->Execute("INSERT INTO t VALUES (zeroblob(5000000))"));
  EXPECT_LT(std::filesystem::file_size(path), 100'000u);
  database->CheckpointIfDue();
  EXPECT_GT(std::filesystem::file_size(path), 5'000'000u);
}

TEST_F(SqliteTest, ALogThatGrewBehindAReaderShrinksAfterwards) {
  ASSERT_TRUE(database->Execute("PRAGMA journal_mode = WAL; CREATE TABLE t (x)"));
  ASSERT_TRUE(database->DeferCheckpoints());
  const auto log_bytes_after = [&](int commits, int bytes) {
    for (int i = 0; i < commits; ++i) {
      EXPECT_TRUE(database->Run("INSERT INTO t VALUES (zeroblob(?))", int64_t{bytes}));
      database->CheckpointIfDue();
    }
    return std::filesystem::file_size(path + "-wal");
  };
  const auto reader = Open(/*read_only=*/true);
  ASSERT_TRUE(reader->Execute("BEGIN; SELECT * FROM t"));
  EXPECT_GT(log_bytes_after(4, 5'000'000), 20'000'000U);
  ASSERT_TRUE(reader->Execute("COMMIT"));
  EXPECT_LT(log_bytes_after(2, 1), 10'000'000U);
}

}  // namespace
}  // namespace warpsmith
