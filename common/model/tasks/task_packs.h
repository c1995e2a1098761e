// The limits of task packs, and the part of unpacking that needs no codec. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "schema/run.h"

namespace warpsmith {

// The sizes are those before compression.
constexpr size_t kMaxTasksOfPack = 128;
constexpr size_t kMaxTaskPackBytes = size_t{16} << 20;
constexpr size_t kMaxPackBytesOfRequest = size_t{32} << 20;
constexpr size_t kMaxPackBytesOfRun = size_t{2} << 30;

// Appends a pack's tasks to their suite. Returns false if the spec has no such suite.
[[nodiscard]] inline bool AppendPackedTasks(Suite pack, RunSpec& spec) {
  const auto suite = std::ranges::find(spec.suites, pack.name, &Suite::name);
  if (suite == spec.suites.end()) return false;
  std::ranges::move(pack.tasks, std::back_inserter(suite->tasks));
  return true;
}

}  // namespace warpsmith
