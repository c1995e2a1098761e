// Finds two accesses to shared memory that conflict and that no synchronization orders. A race ends
// the process with FaultKind::kSharedRace. Only one OS thread may run blocks.
#pragma once

#include <cstdint>

namespace warpsmith::host {

// Atomic and volatile accesses are strong, in PTX's term. Two strong accesses never race.
enum class CheckedAccess : uint32_t { kRead, kWrite, kStrongRead, kStrongWrite, kFence };

constexpr bool IsStrong(CheckedAccess kind) {
  return kind == CheckedAccess::kStrongRead || kind == CheckedAccess::kStrongWrite;
}

// Forgets the accesses of the previous block. `size` is the new block's three dimensions.
void BeginCheckedBlock(const uint32_t* size);

}  // namespace warpsmith::host
