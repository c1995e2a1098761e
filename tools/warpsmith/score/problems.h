// Finds the problems of a score, and turns them into tasks.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/runtime/files.h"
#include "tools/warpsmith/score/options.h"
#include "tools/warpsmith/score/records.h"

namespace warpsmith {

struct FoundProblems {
  std::vector<ScoreProblem> chosen;  // They are ordered by level and number, or as in their suite.
  std::vector<ScoreProblem> left_out;
  std::string suite_file;  // It is empty for Python problems.
  TempDirectory unpacked;  // It holds the files of a data set's problems.
};

// Lists a KernelBench clone, a folder, one problem, a data set or a suite, and imports nothing.
// kInvalidInput: there is no problem, or a level or a problem that the options choose does not
// exist.
[[nodiscard]] Result<FoundProblems> FindProblems(const ScoreOptions& options);

// Imports and lints the problems, or with `options.answers` only those that have an answer. Each of
// them is then usable or has the reason why not. Tasks get equal precision for both sides. An error
// means that this machine cannot import or lint at all.
[[nodiscard]] Status PrepareProblems(const ScoreOptions& options, const std::string& suite_file,
                                     ScoreSheet& sheet);

}  // namespace warpsmith
