// Finds an earlier solution that differs from a new one only in its device code. The new one then
// needs no check against PyTorch's headers, no host compilation and no recordings of its own.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "common/runtime/file_cache.h"
#include "evaluator/core/evaluation_steps.h"
#include "evaluator/shell/lru_cache.h"
#include "schema/recording.h"

namespace warpsmith {

// Thread-safe.
class EarlierSolutions {
 public:
  // With a folder, later processes find the solutions too.
  explicit EarlierSolutions(const std::filesystem::path& cache_directory);

  [[nodiscard]] std::optional<SolutionSources> Find(const SolutionSources& solution);
  // The solution's host code must have compiled and recorded without a failure.
  void Add(const SolutionSources& solution);

 private:
  LruCache<std::string> memory_;
  std::unique_ptr<FileCache> files_;
};

// Changes the line numbers in a recording of the Python `from` to those of `to`.
void MoveLines(Recording& recording, const std::string& from, const std::string& to);

}  // namespace warpsmith
