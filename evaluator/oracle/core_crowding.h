// Measures the share of its core that other processes take from the oracle.
#pragma once

#include "schema/device.h"

namespace warpsmith {

// Returns how much longer this thread's work takes now by the wall clock than on a core of its own.
[[nodiscard]] double WallByCpuTime();

// Returns whether wall times on the host device would measure other processes. A parallel run waits
// for its slowest thread, so sharing one core can change a speed-up tenfold. A slot of one core
// counts CPU time, and is never crowded.
[[nodiscard]] bool SlotIsCrowded(const DeviceFacts& device);

}  // namespace warpsmith
