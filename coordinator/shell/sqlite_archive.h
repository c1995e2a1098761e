// Reads a task's kernel archive (core/archive.h) from the evaluations of its run.
#pragma once

#include <vector>

#include "coordinator/core/event.h"
#include "coordinator/shell/database.h"

namespace warpsmith {

// A kernel whose record is damaged is logged and left out.
[[nodiscard]] Result<std::vector<ArchivedKernel>> ArchiveOf(Database& database,
                                                            const ArchiveQuery& query);

// Returns whether deleting an episode's steps could change the archive of an unfinished group. The
// group is one of `reader.run`, which must have an archive. The task and the group of `reader` are
// ignored.
[[nodiscard]] Result<bool> FeedsUnfinishedGroup(Database& database, JobId episode,
                                                const ArchiveQuery& reader);

}  // namespace warpsmith
