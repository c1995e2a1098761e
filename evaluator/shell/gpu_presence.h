// Finds NVIDIA GPUs that have no device nodes, and that would therefore pass for absent.
#pragma once

#include <filesystem>
#include <string>

namespace warpsmith {

// Returns the problem and its remedy if a GPU has no driver, or is behind WSL. Returns an empty
// string for a GPU that belongs to another container or to a virtual machine.
[[nodiscard]] std::string HiddenGpuProblem(const std::filesystem::path& root = "/");

}  // namespace warpsmith
