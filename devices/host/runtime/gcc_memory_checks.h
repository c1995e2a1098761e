// The part of the g++ plugin that checks two rules of CUDA which a CPU does not enforce: an access
// is aligned to its type, and it stays within the launch's dynamic shared memory.
//
// Each check is a comparison and a branch to a fault report (primitives.h). A source without
// pointer casts and without `extern __shared__` gets no checks.
#pragma once

void RegisterMemoryChecks(const char* plugin);
