// Marks extensions that must compile as PyTorch would build them, without Warpsmith's prelude.
#pragma once

#include <string_view>

namespace warpsmith {

// The extensions' text ends with this line, which thus is part of the compile cache's key.
constexpr std::string_view kWithoutPreludeLine = "\n// warpsmith: without the prelude\n";

}  // namespace warpsmith
