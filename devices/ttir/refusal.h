// The lexer, the screen, the parser and the lowering throw a Problem to stop. Screen and
// Kernel::Load catch it, so no exception leaves this folder.
#pragma once

#include <string>
#include <string_view>

#include "devices/ttir/problem.h"

namespace warpsmith::ttir {

[[noreturn]] void Refuse(Problem::Kind kind, std::string_view what);
[[noreturn]] inline void Malformed(std::string_view what) {
  Refuse(Problem::Kind::kMalformed, what);
}
[[noreturn]] inline void Forbidden(std::string_view what) {
  Refuse(Problem::Kind::kForbidden, what);
}
[[noreturn]] inline void Unsupported(std::string_view what) {
  Refuse(Problem::Kind::kUnsupported, what);
}
inline void Require(bool condition, const char* problem) {
  if (!condition) Malformed(problem);
}

// These two make untrusted text fit for a message: printable ASCII of a bounded length.
std::string Printable(std::string_view text, size_t limit);
std::string Quote(std::string_view text);

}  // namespace warpsmith::ttir
