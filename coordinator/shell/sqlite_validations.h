// The validation rounds of runs in the store, one row each.
#pragma once

#include <vector>

#include "common/base/result.h"
#include "coordinator/core/record.h"
#include "coordinator/shell/sqlite.h"

namespace warpsmith {

[[nodiscard]] Status WriteValidation(Database& db, const ValidationChanged& record);

// Returns all rounds of the run, by number.
[[nodiscard]] Result<std::vector<ValidationRound>> ReadValidations(Database& db, RunId run);

}  // namespace warpsmith
