// Prepares PyTorch's real C++ headers for syntax checks, and describes them in a folder.
//
// Parsing torch/extension.h takes most of a minute, so Clang precompiles it once as a module. A
// precompiled header would not do: both Clang and g++ then instantiate the virtual functions of
// torch::nn again for every source, which takes several seconds. Without Clang, g++ gets
// precompiled headers all the same.
//
// The supervisor prepares the folder, and a sandboxed compiler only reads it.
#pragma once

#include <atomic>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "evaluator/source/pytorch_source.h"

namespace warpsmith {

// A check that may have to parse PyTorch's headers gets this multiple of a compilation's time
// limit.
constexpr int kUnprecompiledTimeFactor = 8;

// Returns the path of a Clang that can precompile the headers, or an empty string.
[[nodiscard]] std::string FindClang();

struct PyTorchLocation {
  std::filesystem::path package;
  std::filesystem::path python_headers;  // This folder may not exist.
};

// Finds the installation's PyTorch without importing it. Fails with kMissing if there is none, and
// with kUnavailable on `stop`.
[[nodiscard]] Result<PyTorchLocation> FindPyTorch(const std::atomic<bool>& stop);
// Returns kMissing unless Python's own headers are installed.
[[nodiscard]] Status CheckPythonHeaders(const PyTorchLocation& location);

// Returns the C++ standard that PyTorch's build uses for the extensions in `text`, such as 17.
[[nodiscard]] int CxxStandardOf(std::string_view text);

// Returns the folder that holds the prepared headers of all users of this installation, or else of
// this user. It returns `fallback` if neither is writable.
[[nodiscard]] std::filesystem::path PyTorchHeaderCache(const std::filesystem::path& fallback);

class PyTorchHeaders {
 public:
  // Returns the headers for a C++ standard from `cache`, after preparing them if no process has.
  // It first looks in the installation's own cache, which is read-only in an image.
  // Fails with kMissing if a header or the compiler is absent, and with kUnavailable on `stop`.
  [[nodiscard]] static Result<PyTorchHeaders> Prepare(const std::filesystem::path& cache,
                                                      int standard, const std::atomic<bool>& stop);
  // Reads a folder that Prepare has completed.
  [[nodiscard]] static Result<PyTorchHeaders> Open(const std::filesystem::path& folder);

  // Returns the command that checks `file`, which holds the unit's text.
  [[nodiscard]] std::vector<std::string> CheckCommand(const std::string& file,
                                                      const PyTorchUnit& unit) const;

  // The folder's name changes with the versions of PyTorch, CUDA and the compiler.
  const std::filesystem::path& folder() const { return folder_; }
  const std::string& compiler() const { return command_.front(); }
  // A check reads only these folders, besides the compiler and its libraries.
  const std::vector<std::string>& readable() const { return readable_; }
  // Returns whether Clang's modules make a check about as fast as a compilation.
  bool has_modules() const { return has_modules_; }

 private:
  std::filesystem::path folder_;
  std::vector<std::string> command_;
  std::vector<std::string> readable_;
  bool has_modules_ = false;
  bool has_gcc_headers_ = false;
};

}  // namespace warpsmith
