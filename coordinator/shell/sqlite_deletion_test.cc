#include "coordinator/shell/sqlite_deletion.h"

#include <gmock/gmock.h>

#include "common/wire/codec.h"
#include "coordinator/shell/sqlite_blobs.h"
#include "coordinator/shell/testing_store.h"

namespace warpsmith {
namespace {

class Deletion : public testing::Test {
 protected:
  std::vector<int64_t> Column(const char* sql) {
    std::vector<int64_t> found;
    EXPECT_TRUE(db->Each(sql, [&](const Row& row) -> Status {
      found.push_back(row.Int(0));
      return {};
    }));
    return found;
  }

  const std::unique_ptr<Database> db = EmptyTestStore();
};

TEST_F(Deletion, WhatLiesBetweenListsStays) {
  for (int job = 1; job <= 8; ++job) ASSERT_TRUE(WriteRecord(*db, job, 0, Encode(Evaluation{})));
  ASSERT_TRUE(DeleteLists(*db, {JobId(7), JobId(2), JobId(5), JobId(3)}));
  EXPECT_THAT(Column("SELECT job FROM records ORDER BY job"), testing::ElementsAre(1, 4, 6, 8));
}

TEST_F(Deletion, ALongTextGoesWithTheLastThatHoldsIt) {
  const std::string record = Encode(Evaluation{.log = std::string(10'000, 'x')});
  for (int job = 1; job <= 3; ++job) ASSERT_TRUE(WriteRecord(*db, job, 0, record));
  ASSERT_TRUE(DeleteLists(*db, {JobId(1)}));
  ASSERT_TRUE(DeleteRecord(*db, 3, 0));
  EXPECT_EQ(ReadRecord(*db, 2, 0), record);
  EXPECT_EQ(Column("SELECT blob FROM blobs").size(), 1u);
  ASSERT_TRUE(DeleteLists(*db, {JobId(2)}));
  EXPECT_THAT(Column("SELECT blob FROM blobs"), testing::IsEmpty());
}

}  // namespace
}  // namespace warpsmith
