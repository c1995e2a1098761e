// Runs out of the tables. The caller holds the transaction.
#pragma once

#include "coordinator/core/record.h"
#include "coordinator/shell/sqlite.h"

namespace warpsmith {

// With its suites. Empty: there is no such run.
Result<RunSpec> ReadSpec(Database& database, RunId run);

// Adds the runs to a snapshot.
Status ReadRuns(Database& database, Snapshot& snapshot);

}  // namespace warpsmith
