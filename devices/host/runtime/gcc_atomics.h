// Finds the kernels that reach no atomic operation. For each, the object gets an absolute symbol
// `warpsmith_no_atomics_<i>`, where i is the kernel's index.
#pragma once

namespace warpsmith::host {

void RegisterAtomicsReport(const char* plugin);

}  // namespace warpsmith::host
