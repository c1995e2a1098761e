// Splits TorchScript into tokens. Pure.
#pragma once

#include <string_view>
#include <vector>

namespace warpsmith::synthesis {

// Returns names, numbers, quoted strings, operators and "\n", as views of `source`. Comments,
// indentation and line ends inside brackets give no token. The last token is "\n".
[[nodiscard]] std::vector<std::string_view> TokenizeReference(std::string_view source);

[[nodiscard]] bool IsNameToken(std::string_view token);
[[nodiscard]] bool IsLiteralToken(std::string_view token);

}  // namespace warpsmith::synthesis
