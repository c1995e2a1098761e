// Finds the damage that copying from a web page or a chat does to a YAML file. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/suite/yaml_tree.h"

namespace warpsmith {

// Returns the first Markdown fence, tab in the indentation, or invisible Unicode space next to
// YAML's punctuation. The parser's own messages for these are misleading. Comments, quoted strings
// and block scalars may contain such characters. `text` comes from DecodeSource.
[[nodiscard]] std::optional<YamlProblem> FindPastingMistake(std::string_view text);

// Returns the text with each invisible Unicode space written as its code point, such as <U+00A0>.
[[nodiscard]] std::string RevealInvisibleSpaces(std::string_view text);

}  // namespace warpsmith
