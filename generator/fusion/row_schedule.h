// Picks the schedule of a kernel whose threads share rows. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "generator/fusion/accumulators.h"
#include "generator/fusion/row_threads.h"
#include "generator/fusion/vector_text.h"

namespace warpsmith::fusion {

constexpr int64_t kLargeBlock = 512;

struct RowSchedule {
  std::string scope;
  int64_t width = 1;
  RowCover cover = RowCover::kExact;
  RowThreads threads;
  int64_t unroll = 1;
  OnlineSoftmax softmax = OnlineSoftmax::kNo;
  bool streaming = false;
  // Values stay in "registers", "shared" or "local" memory between passes.
  std::string cache = "none";
  int64_t items = 0;  // The vectors per thread that the cache holds.
  std::set<ValueId> cached;
  bool keeps_powers = false;  // The powers of a softmax take over the registers of its operand.

  // Returns the most elements that the vectors of a row span.
  [[nodiscard]] Index Span(const Group& group) const;
  // Returns the elements of that span that one block caches.
  [[nodiscard]] Index BlockSpan(const Group& group) const;
};

[[nodiscard]] RowSchedule PickRowSchedule(Program& program, const Group& group, Choices& choices);

// Returns whether several passes read the group's strided rows, and a GPU's block can keep a tile
// of adjacent rows in registers.
[[nodiscard]] bool FitsTile(Program& program, const Group& group);
// Picks the schedule of such a tile. FitsTile must hold.
[[nodiscard]] RowSchedule PickTileSchedule(Program& program, const Group& group, Choices& choices);

// Returns the variables of the passes, each once.
[[nodiscard]] std::set<std::string> PassVariables(const Group& group);
// A load is cached as it lies in its buffer.
[[nodiscard]] Dtype CachedType(const Program& program, const Value& value);
[[nodiscard]] int64_t BytesPerColumn(const Program& program, const Group& group,
                                     const std::set<ValueId>& values);

}  // namespace warpsmith::fusion
