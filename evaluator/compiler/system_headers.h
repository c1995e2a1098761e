// The files of the C and C++ standard libraries that g++ reads for a candidate's host part.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace warpsmith {

// Asks `gxx` for its include directories, and returns the files and folders in them that belong to
// the compiler, libstdc++ and libc. The headers of other installed packages are left out, so the
// compiler's sandbox hides them. `scratch` is a writable folder.
std::vector<std::filesystem::path> StandardLibraryHeaders(const std::string& gxx,
                                                          const std::filesystem::path& scratch);

}  // namespace warpsmith
