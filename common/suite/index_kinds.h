// Properties of the input distributions that draw indices.
#pragma once

#include <cstdint>
#include <span>

#include "common/model/tasks/task.h"

namespace warpsmith {

[[nodiscard]] inline bool IsDistinctIndex(InitKind kind) {
  return kind == InitKind::kDistinctIndex || kind == InitKind::kDistinctIndexPerRow;
}

[[nodiscard]] inline bool IsIndex(InitKind kind) {
  return kind == InitKind::kIndex || IsDistinctIndex(kind);
}

// Returns how many consecutive elements of a tensor must differ from each other. The result is 1
// for distributions that may repeat. The shape must be that of a valid buffer.
[[nodiscard]] inline int64_t DistinctCount(InitKind kind, std::span<const int64_t> shape) {
  if (!IsDistinctIndex(kind) || shape.empty()) return 1;
  if (kind == InitKind::kDistinctIndexPerRow) return shape.back();
  int64_t count = 1;
  for (const int64_t size : shape) count *= size;
  return count;
}

}  // namespace warpsmith
