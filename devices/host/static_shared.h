// The static shared memory of each kernel in an object of the host compiler. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "devices/host/object_file.h"

namespace warpsmith {

// Returns whether the symbol is one of the candidate's `__shared__` variables, static or dynamic.
[[nodiscard]] bool IsSharedVariable(const ObjectSymbol& symbol);

// Returns the bytes of the variables that each entry of `warpsmith_kernels` reaches through its
// relocations. Each function must have its own section.
[[nodiscard]] std::vector<uint64_t> StaticSharedBytesByKernel(const ObjectFile& object,
                                                              size_t kernels);

}  // namespace warpsmith
