// Reads what a store knows of each run's checkpoints (common/model/runs/run_history.h).
#pragma once

#include <vector>

#include "coordinator/shell/database.h"
#include "schema/learner.h"

namespace warpsmith {

// Returns all runs, ascending. The store may have any format.
[[nodiscard]] Result<std::vector<RunHistory>> ReadRunHistories(Database& db);

}  // namespace warpsmith
