// Reads the comment that holds a candidate's launch plan as YAML. Pure.
// python/src/warpsmith/plans/comment.py follows the same rules.
#pragma once

#include <optional>
#include <string_view>

#include "common/suite/yaml_tree.h"

namespace warpsmith {

// Parses a plan's body. It also accepts three forms that C programmers write and YAML rejects:
// unquoted `a ? b : c`, unquoted `f(a, b)` inside braces, and a `*` at the start of every line.
[[nodiscard]] std::optional<YamlNode> ParsePlanYaml(std::string_view body, YamlProblems* problems);

}  // namespace warpsmith
