// A host case that resembles a KernelBench problem's own sizes. Pure.
//
// The importer's cases have other widths and odd sizes, because that finds more bugs and keeps
// cases small. But a solution may rely on its problem's sizes, so such a failure does not count.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/model/tasks/task.h"

namespace warpsmith {

constexpr uint64_t kMaxResizedCaseBytes = 16 << 20;  // One core verifies this much in seconds.

// Returns the bytes of the inputs and outputs of the largest case.
[[nodiscard]] uint64_t LargestCaseBytes(const Task& task, const std::vector<Case>& cases);

// Returns a train case with the constructor's own sizes. Widths that are too large for the host
// device are halved. A multiple of 256, the largest usual tile, stays one until the counts of
// matrices cannot shrink further. With a reference in Python, counts of rows then shrink to 128. It
// returns nothing if a failure at the dims `failed` counts already.
[[nodiscard]] std::optional<Case> CaseLikeOwnSizes(const Task& task, const Dims& failed);

// Takes a task whose first host case comes from that function. Returns a case with the same widths
// and far fewer elements, if there is one.
[[nodiscard]] std::optional<Case> SmallerCaseLikeOwnSizes(const Task& task);

}  // namespace warpsmith
