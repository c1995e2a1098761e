// Recognizes compile errors in code that nvcc accepts, so that the author is not blamed for them.
#pragma once

#include <string_view>

#include "devices/device/source_text.h"

namespace warpsmith {

// Returns whether g++ has met a `<<<` in a header that the overlay of CUTLASS does not rewrite.
[[nodiscard]] inline bool FailsAtALaunchOfCutlassUtilities(std::string_view log) {
  const size_t error = log.find("error: expected primary-expression before '<' token");
  if (error == std::string_view::npos) return false;
  const size_t line = log.rfind('\n', error) + 1;
  return log.substr(line, error - line).find("cutlass/util/") != std::string_view::npos;
}

// Returns whether NVRTC's log has its error for a GNU statement expression, and the source has one.
[[nodiscard]] inline bool FailsAtAStatementExpression(std::string_view log,
                                                      std::string_view source) {
  constexpr auto kNone = std::string_view::npos;
  constexpr std::string_view kSpace = " \t\n";
  if (log.find("error: expected an expression") == kNone) return false;
  for (size_t open = source.find('(', 1); open != kNone; open = source.find('(', open + 1)) {
    const size_t next = source.find_first_not_of(kSpace, open + 1);
    const size_t last = source.find_last_not_of(kSpace, open - 1);
    if (next == kNone || last == kNone || source[next] != '{') continue;
    // After a name or a closing bracket, the braces are an argument of a call.
    if (source.substr(0, last + 1).ends_with("return")) return true;
    if (!IsIdentifierCharacter(source[last]) && std::string_view(")]>").find(source[last]) == kNone)
      return true;
  }
  return false;
}

}  // namespace warpsmith
