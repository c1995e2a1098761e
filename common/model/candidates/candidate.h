// Determines a candidate's form, entry and files from its source. Pure, and linear in the source.
//
// The form is needed on machines without Python, and for sources that Python cannot parse. It
// therefore depends only on how the source's lines start.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "schema/plan.h"

namespace warpsmith {

// Returns `plan` for a source with a launch plan, `modelNew` for Python that defines ModelNew,
// `pythonFunction` for Python that defines `solve`, and `launcher` for CUDA whose host code
// launches kernels. Any other CUDA source counts as `plan`, so that its author gets the plan
// parser's error.
//
// Returns kInvalidInput for other Python. The message suits a Rejected outcome.
[[nodiscard]] Result<CandidateForm> FormOf(std::string_view source);

// Returns whether the source is Python, with or without an entry.
[[nodiscard]] bool IsPython(std::string_view source);

// Returns whether the source is Python that needs Triton. An unused import beside CUDA kernels does
// not count.
[[nodiscard]] bool UsesTriton(std::string_view source);

// A later value takes precedence. GPU MODE's `custom_kernel` counts as a ModelNew.
enum class PythonEntry : uint8_t { kNone, kModel, kFunction, kModelNew };

// Returns the entry that an unindented line of the source defines.
[[nodiscard]] PythonEntry TopLevelEntry(std::string_view source);

struct PythonProgram {
  std::string main_file;
  std::map<std::string, std::string> files;
};

// Returns the files of a Python candidate. The text before the first marker is solution.py. It is
// the main file if it has the entry, and otherwise the last file with the entry is. If no Python
// file has the entry, the markers are comments in one file.
[[nodiscard]] PythonProgram PythonProgramOf(std::string_view source);

struct PlanComment {
  // The text between the word `warpsmith` and the end of the comment.
  std::string_view body;
  // The source line on which the body begins.
  int line = 1;
};

// Returns the first block comment that starts with the word `warpsmith`, or kInvalidInput.
[[nodiscard]] Result<PlanComment> FindLaunchPlanComment(std::string_view source);

}  // namespace warpsmith
