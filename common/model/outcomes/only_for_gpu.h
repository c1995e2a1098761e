// The limit of the host device that a candidate meets if only a GPU's compiler accepts it.
#pragma once

#include <string_view>

namespace warpsmith {

inline constexpr std::string_view kCompilesOnlyForAGpu =
    "code that NVRTC compiles and g++ does not";

}  // namespace warpsmith
