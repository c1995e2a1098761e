// The steps by which a run reached a task's best kernel. Each of them is confirmed like that
// kernel, because a record among many screenings is partly luck. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>

#include "coordinator/core/finalists.h"
#include "schema/client.h"

namespace warpsmith {

constexpr size_t kMaxImprovements = 8;

// Fills the row's `improvements` once its best candidate is confirmed. They are the first record,
// the last one and the largest steps between them. `speedups` has all evaluations of the task in
// order, and `source_of` returns one's kernel, or "" if it was deleted.
void AddImprovements(std::span<const double> speedups, std::span<const Finalist> finalists,
                     const std::function<std::string(size_t)>& source_of, BestRow& row);

}  // namespace warpsmith
