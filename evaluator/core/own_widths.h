// Host cases that keep the sizes which a KernelBench problem gives to its constructor. Pure.
//
// The importer varies those sizes too, because that finds more bugs and keeps cases small. But a
// ModelNew may rely on them, so a failure at other widths alone does not make it wrong.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/model/tasks/task.h"

namespace warpsmith {

constexpr uint64_t kMaxResizedCaseBytes = 16 << 20;  // One core verifies this much in seconds.

// Returns the bytes of the inputs and outputs of the largest case.
[[nodiscard]] uint64_t LargestCaseBytes(const Task& task, const std::vector<Case>& cases);

// Returns the task's host cases with the constructor's own sizes. Widths that are too large for the
// host device are halved. A multiple of 256, the largest usual tile, stays one until the counts of
// matrices cannot shrink further. With a reference in Python, counts of rows then shrink to 128. It
// returns nothing if `failed` has those widths already, or if no such cases exist.
[[nodiscard]] std::optional<std::vector<Case>> CasesAtOwnWidths(const Task& task,
                                                                const Dims& failed);

}  // namespace warpsmith
