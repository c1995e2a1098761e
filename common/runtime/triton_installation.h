// Finds Triton in the Python environment that the workers use. Thread-safe.
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.h"

namespace warpsmith {

struct TritonInstallation {
  std::string version;
  std::filesystem::path interpreter;       // This is the program itself, and no link to it.
  std::filesystem::path packages;          // This directory holds the package `triton`.
  std::filesystem::path standard_library;  // Its parent holds the interpreter's shared libraries.
};

// Asks the interpreter once per process, which takes about 30 ms. The error is kMissing if there is
// no Triton of the supported release, and its message gives the remedy.
[[nodiscard]] const Result<TritonInstallation>& InstalledTriton();

}  // namespace warpsmith
