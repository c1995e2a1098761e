// The threads of a block as fibers of the calling thread.
#pragma once

#include <cstdint>

#include "devices/host/runtime/primitives.h"

namespace warpsmith::host {

// Runs one block of `size` threads, with a fiber for each that waits. It calls `on_exit`, unless
// that is null, after each thread.
void RunWithFibers(const warpsmith_kernel* kernel, void* const* arguments, const unsigned int* size,
                   bool reversed, void (*on_exit)() = nullptr);

// For the thread of the block that runs now. Where a block is a plain loop, the first two do
// nothing. Returns once no other thread can run, or one of them yields.
void HoldThread();
// Returns once those that are held or ready have had a turn.
void YieldThread();
// How often it has called this.
uint32_t CountWait();

}  // namespace warpsmith::host
