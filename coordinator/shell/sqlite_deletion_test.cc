#include "coordinator/shell/sqlite_deletion.h"

#include <gmock/gmock.h>

#include "coordinator/shell/sqlite_schema.h"

namespace warpsmith {
namespace {

TEST(DeleteLists, WhatLiesBetweenThemStays) {
  const auto db = *Database::Open(":memory:", false);
  ASSERT_TRUE(db->Execute(std::string(kSchema) + kRecordTables + kTaskTable + kOperatorTables));
  for (int job = 1; job <= 8; ++job)
    ASSERT_TRUE(db->Run("INSERT INTO records VALUES (NULL, ?, 0, 0, '')", job));
  ASSERT_TRUE(DeleteLists(*db, {JobId(7), JobId(2), JobId(5), JobId(3)}));
  std::vector<int64_t> left;
  ASSERT_TRUE(db->Each("SELECT job FROM records ORDER BY job", [&](const Row& row) -> Status {
    left.push_back(row.Int(0));
    return {};
  }));
  EXPECT_THAT(left, testing::ElementsAre(1, 4, 6, 8));
}

}  // namespace
}  // namespace warpsmith
