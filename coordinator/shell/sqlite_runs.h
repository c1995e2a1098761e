// Runs out of the tables. One that lives is added up from its rows at each start; one that has
// ended once, so that history costs a start nothing. The caller holds the transaction.
#pragma once

#include "coordinator/core/record.h"
#include "coordinator/shell/database.h"

namespace warpsmith {

// These are the values of the column `paused`. Before format 15, only operators paused runs.
constexpr int kPausedByOperator = 1;
constexpr int kPausedByOthers = 2;

// Returns the tenant of a run that exists or whose deletion is in progress. It is empty if the spec
// is damaged, or if an earlier release deleted the run.
[[nodiscard]] Result<std::string> ReadRunTenant(Database& db, RunId run);

// With its suites. Empty: there is no such run.
Result<RunSpec> ReadSpec(Database& database, RunId run);

// Writes the summary of a run that has ended, unless that is done.
Status SumUpRun(Database& database, RunId run);

// Adds the runs to a snapshot, and counts those of their episodes that have ended. A summary that
// is missing or damaged is written now.
Status ReadRuns(Database& database, Snapshot& snapshot);

}  // namespace warpsmith
