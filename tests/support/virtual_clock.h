// Virtual time for code that reads std::chrono::steady_clock directly. A program that links this
// library has all of its calls of steady_clock::now() redirected by the linker's --wrap. The clock
// moves only when a test advances it, so the machine's load cannot change a measured time.
#pragma once

#include "common/base/clock.h"

namespace warpsmith {

// From now on, steady_clock::now() returns the virtual time in the calling thread. Other threads
// keep the real clock.
void UseVirtualClockInThisThread();

// Any thread may advance the clock. A process has one virtual clock.
void AdvanceVirtualClock(Duration by);

}  // namespace warpsmith
