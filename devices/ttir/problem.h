// Why a module of Triton IR (TTIR) is refused.
#pragma once

#include <string>

namespace warpsmith::ttir {

struct Problem {
  enum class Kind {
    kMalformed,    // The text is not IR that Triton's front end emits, or exceeds a limit.
    kForbidden,    // No device may run the module, for example because it reads a clock.
    kUnsupported,  // The module may be valid, but the executor lacks one of its operations.
  };
  Kind kind = Kind::kMalformed;
  std::string what;  // This is printable ASCII.
  int line = 0;      // This is a line of the author's source, or 0 if it is unknown.
};

// Returns a sentence for the author, such as
// "unsupported on the host device: inline assembly (line 12)".
[[nodiscard]] std::string Describe(const Problem& problem);

}  // namespace warpsmith::ttir
