// Loads a suite of the user's own, and lowers its Python references to TorchScript.
//
// Lowering executes a reference in a Python child process, with the user's rights. Only commands
// that the user starts may call these functions. Services use common/suite/suite_file.h, which
// refuses Python references. A suite without one starts no process.
#pragma once

#include <filesystem>

#include "common/base/result.h"
#include "common/suite/suite_file.h"

namespace warpsmith {

// Works like CheckSuiteFile. A reference that cannot be lowered is one of the suite's problems.
// kMissing: a reference is Python, and there is no Python with PyTorch.
[[nodiscard]] Result<CheckedSuite> CheckOwnSuite(const std::filesystem::path& path);

// Works like LoadSuite.
[[nodiscard]] Result<Suite> LoadOwnSuite(const std::filesystem::path& path);

}  // namespace warpsmith
