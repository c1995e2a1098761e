// Checks untrusted IR text before Triton's compiler reads it, on every device. Pure.
#pragma once

#include <optional>
#include <string_view>

#include "devices/ttir/problem.h"

namespace warpsmith::ttir {

// Accepts only the dialects that Triton's front end emits, external functions of libdevice, and
// inline assembly that computes in registers. It limits the text's size and nesting depth, and
// never returns kUnsupported. It checks tokens and not syntax, so its result does not depend on how
// MLIR would group them into operations.
[[nodiscard]] std::optional<Problem> Screen(std::string_view text);

}  // namespace warpsmith::ttir
