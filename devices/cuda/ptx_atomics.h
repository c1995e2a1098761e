// Finds atomic instructions in PTX. Pure.
#pragma once

#include <string_view>

namespace warpsmith {

// Returns whether the kernel with this symbol has an atomic instruction. A kernel that calls a
// function also gets those of all functions that were not inlined.
[[nodiscard]] bool PtxKernelHasAtomics(std::string_view ptx, std::string_view symbol);

}  // namespace warpsmith
