// What goes for good. A run may hold millions of rows: its own row goes at once, and what came of
// it piece by piece, so that nothing else has to wait. The space is used again; the file does not
// shrink. The caller holds the transaction.
#pragma once

#include <cstdint>

#include "coordinator/core/record.h"
#include "coordinator/shell/database.h"

namespace warpsmith {

// The rest of an `expired` run waits for ReleaseExpiredRun.
Status DeleteRunRow(Database& database, uint64_t run, bool expired = false);
// Hands an expired run to DeleteLeftovers. With `archives`, it first queues the run's episodes for
// object storage, one part at a time. Returns whether another call may find more to do now.
[[nodiscard]] Result<bool> ReleaseExpiredRun(Database& database, bool archives);
// Lists of candidates, with their results.
Status DeleteLists(Database& database, std::vector<JobId> jobs);
// One piece of what is left of deleted runs. Whether there may be more.
Result<bool> DeleteLeftovers(Database& database);

}  // namespace warpsmith
