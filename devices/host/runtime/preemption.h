// Lets races show that threads which run one after the other never have. In a preempted launch a
// thread that has loaded a value and is about to store to the same memory is held there while the
// rest of its block runs; and where that memory is global, its block is held while a stand-in runs
// the blocks that are left. Whatever these stored there meanwhile is lost, as on a GPU.
//
// Every such order is one that CUDA allows, so nobody is accused: outputs are judged as ever. Who
// may be waiting for one that is held (for a lock, say) lets it go on.
#pragma once

namespace warpsmith::host {

// `work` takes blocks of the present launch until there are none, or until StandInMustStop().
void StartStandIns(void (*work)());
bool StandInMustStop();

// Around a launch, by the main thread. When it has ended, no stand-in runs.
void BeginPreemption();
void EndPreemption();

}  // namespace warpsmith::host
