// Reads a solution of flashinfer-bench or SOL-ExecBench as a ModelNew of joined files. That
// candidate suits the problem that python/src/warpsmith/importer/definition_problem.py writes.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "common/base/result.h"

namespace warpsmith {

struct JsonSolution {
  std::string definition;
  // kMissing: Warpsmith lacks the solution's language. kInvalidInput: the solution is malformed.
  Result<std::string> candidate;
};

// Returns nothing unless the file is a JSON object with `spec` and `sources`, or a malformed one. A
// source without `content` is read from the file's folder.
[[nodiscard]] std::optional<JsonSolution> ReadJsonSolution(const std::filesystem::path& file);

}  // namespace warpsmith
