// Problems that come as rows, or as the definitions of flashinfer-bench and SOL-ExecBench.
// python/src/warpsmith/importer/problem_sets.py reads them.
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.h"
#include "common/runtime/files.h"

namespace warpsmith {

// Returns whether the folder is one problem of gpu-mode/reference-kernels.
[[nodiscard]] bool IsGpuModeProblem(const std::filesystem::path& folder);

// Returns whether the argument names a data set, and not Python problems or a suite.
[[nodiscard]] bool IsDataSet(const std::string& given);

// Returns a folder with a file FOLDER/NAME.py for each problem. An unusable problem is reported on
// standard error, and its file is empty. kInvalidInput: no problem is usable.
[[nodiscard]] Result<TempDirectory> UnpackDataSet(const std::string& given);

}  // namespace warpsmith
