// Emits the loop over a row of threads, and the kernel's control flow as masks (gcc_vectorizer.h).
//
// Blocks are nested as in the dominator tree. A block runs once for all lanes that reach it, and a
// loop runs until its last lane leaves.
//
// A speculation keeps an index affine through a widening or a division. It is checked at run time.
// The lanes for which it fails are deferred: they run the rest of the block, and the blocks nested
// in it, in another pass. `bias[i % cols]` therefore needs two passes at the end of a row, and no
// gather.
#pragma once

#include "devices/host/runtime/gcc_simd_analysis.h"

namespace warpsmith::host {

// Replaces the function's body. The new one returns how many threads it has run.
void EmitVectorLoop(function* of, const ThreadAnalysis& analysis, unsigned lanes);

}  // namespace warpsmith::host
