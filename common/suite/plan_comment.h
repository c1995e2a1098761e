// Finds the comment that holds a candidate's launch plan, and reads it as YAML. All functions are
// pure. python/src/warpsmith/plans/comment.py follows the same rules.
#pragma once

#include <optional>
#include <string_view>

#include "common/base/result.h"
#include "common/suite/yaml_tree.h"

namespace warpsmith {

struct PlanComment {
  // The text between the word `warpsmith` and the end of the comment.
  std::string_view body;
  // The source line on which the body begins.
  int line = 1;
};

// Returns the first block comment that starts with the word `warpsmith`, or kInvalidInput.
[[nodiscard]] Result<PlanComment> FindLaunchPlanComment(std::string_view source);

// Parses a plan's body. It also accepts three forms that C programmers write and YAML rejects:
// unquoted `a ? b : c`, unquoted `f(a, b)` inside braces, and a `*` at the start of every line.
[[nodiscard]] std::optional<YamlNode> ParsePlanYaml(std::string_view body, YamlProblems* problems);

}  // namespace warpsmith
