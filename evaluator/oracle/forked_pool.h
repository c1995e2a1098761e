// Runs work that may hang or crash in forked processes, so that one bad item does not stop the
// rest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "common/base/clock.h"
#include "common/base/result.h"

namespace warpsmith {

struct ItemResult {
  enum class End : uint8_t { kReturned, kTimedOut, kCrashed };
  size_t item = 0;
  End end = End::kReturned;
  int value = 0;               // This is the work's return value, or the signal of a crash.
  std::optional<size_t> step;  // This is the last step that the work began.
};

// The work calls this function before each step. The call restarts the time limit.
using BeginStep = std::function<void(size_t step)>;

struct ForkedWork {
  size_t items = 0;
  size_t processes = 1;
  Duration step_limit{};
  // Runs in a child. Changes to memory last until that child ends and never reach the parent.
  std::function<int(size_t item, const BeginStep& begin_step)> run;
  // Runs in the parent, once per item. With one process, the items end in their order.
  std::function<void(const ItemResult&)> ended;
};

// Hands out the items in order, and replaces a child that crashes or exceeds the limit. Returns 0,
// or the status of a child that called _exit with another status, which abandons the other items.
// Returns kExhausted if the system refuses a process. The caller must have only one thread.
[[nodiscard]] Result<int> RunForked(const ForkedWork& work);

}  // namespace warpsmith
