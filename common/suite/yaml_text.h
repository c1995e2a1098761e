// The bytes of a YAML file as editors save them: encodings, line endings, and the damage that
// copying from a web page or a chat does. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/suite/yaml_tree.h"

namespace warpsmith {

// Returns the text as UTF-8 with LF line endings and without a byte-order mark. UTF-16 is
// recognized by its byte-order mark, and its unpaired surrogates become U+FFFD.
[[nodiscard]] std::string NormalizeYamlText(std::string_view bytes);

// Returns the first Markdown fence, tab in the indentation, or invisible Unicode space next to
// YAML's punctuation. The parser's own messages for these are misleading. Comments, quoted strings
// and block scalars may contain such characters. `text` comes from NormalizeYamlText.
[[nodiscard]] std::optional<YamlProblem> FindPastingMistake(std::string_view text);

// Returns the text with each invisible Unicode space written as its code point, such as <U+00A0>.
[[nodiscard]] std::string RevealInvisibleSpaces(std::string_view text);

}  // namespace warpsmith
