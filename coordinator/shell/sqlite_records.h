// Records into tables, and tables into the snapshot of a restart. The caller holds the transaction.
#pragma once

#include <vector>

#include "coordinator/core/record.h"
#include "coordinator/shell/database.h"
#include "coordinator/shell/sqlite_lists.h"

namespace warpsmith {

Status WriteRecords(Database& database, TaskRows& tasks, const std::vector<Record>& records);

// Of a file of any format.
Result<HighestNumbers> ReadHighest(Database& database);

// Everything but the epoch, the cluster's name and what is lost.
Result<Snapshot> ReadSnapshot(Database& database);
[[nodiscard]] Result<Snapshot> ReadSnapshotInTransaction(Database& database);

}  // namespace warpsmith
