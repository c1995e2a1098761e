// What a compiler child brings along besides the text that it is given.
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.h"

namespace warpsmith {

// A digest of the compiler program, with the prelude and all options in it, of the host device's
// shim and runtime, and of which NVRTC there is: what was compiled before any of them changed is
// not found again. Takes some 20 ms. ReadFile's errors.
Result<std::string> CompilerIdentity(const std::filesystem::path& program);

}  // namespace warpsmith
