// Host cases for a solution that refuses the sizes that the importer chose. Pure.
//
// A solution is written for its problem's own sizes, so it may assert what holds there, such as an
// even height. The host device has smaller cases, for which that may be false.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/model/tasks/other_sizes.h"
#include "common/model/tasks/task.h"
#include "schema/outcome.h"

namespace warpsmith {

// Returns about half of a size. A multiple of 128 stays one, because a kernel for such a size may
// mishandle a partial tile without refusing it.
[[nodiscard]] int64_t HalfInWholeTiles(int64_t size);

// Returns the host cases that `accepts`. If no train case is among them, it adds one that is as
// near to the first train case as a bounded search from the problem's own sizes gets. The result is
// nothing if the solution refuses those too. The task must have other sizes on the host device.
[[nodiscard]] std::optional<std::vector<Case>> AcceptedCases(
    const Task& task, const std::function<bool(const Dims&)>& accepts);

}  // namespace warpsmith
