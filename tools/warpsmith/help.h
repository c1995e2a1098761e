// The overview of `warpsmith --help`, and suggestions for mistyped commands. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace warpsmith {

// Returns the help text, with the commands under their group headings. `summaries` maps each
// command to its one-line description, and must hold exactly the commands that the groups list.
[[nodiscard]] std::string HelpOverview(const std::string& description,
                                       const std::map<std::string, std::string>& summaries);

// Returns the arguments with `help [COMMAND]` rewritten as `[COMMAND] --help`.
[[nodiscard]] std::vector<const char*> WithHelpAsFlag(int argc, const char* const* argv);

[[nodiscard]] bool IsCommand(std::string_view word);

// Returns the error message for a `word` that is not a command, with a suggestion if one is close.
[[nodiscard]] std::string UnknownCommand(std::string_view word);

// Returns the command that `word` most likely means, or an empty string if none is close.
[[nodiscard]] std::string NearestCommand(std::string_view word);

}  // namespace warpsmith
