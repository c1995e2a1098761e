// The nvcc options that a candidate may ask for (docs/kernels.md#tuned-kernels). They come from the
// `options` key of a launch plan, or from `// nvcc-options:` lines in a source of any form. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

constexpr size_t kMaxCompilerOptions = 128;  // This limit counts words.
// The rest of a line that starts with this marker holds options, separated by blanks.
constexpr std::string_view kOptionsMarker = "// nvcc-options:";

struct MacroDefinition {
  std::string name;
  std::string value;  // It is a number or a truth value, so it cannot evade the checks of a source.

  bool operator==(const MacroDefinition&) const = default;
};

// An unset member leaves the compiler's default. Only `macros` can change what a program means.
// The other members permit less exact arithmetic or trade registers, so the host device ignores
// them.
struct CompilerOptions {
  bool fast_math = false;
  std::optional<bool> flush_to_zero;
  std::optional<bool> precise_division;
  std::optional<bool> precise_square_root;
  std::optional<bool> fused_multiply_add;
  std::optional<int> max_registers;
  bool extra_vectorization = false;
  std::vector<MacroDefinition> macros;  // Each name appears once.
  std::vector<std::string> undefined;   // These are the `__CUDA_NO_` macros that -U names.

  bool operator==(const CompilerOptions&) const = default;
};

// Parses a command line of nvcc or g++. A word may hold several options, separated by blanks.
// Options without effect here (-O3, -std, -arch, warnings) are ignored. Any other option gives
// kInvalidInput, with a message that names it and suits a Rejected outcome.
[[nodiscard]] Result<CompilerOptions> ParseCompilerOptions(std::span<const std::string> words);

// Parses `plan_options` followed by every `// nvcc-options:` line of the source.
[[nodiscard]] Result<CompilerOptions> CompilerOptionsOf(
    std::string_view source, std::span<const std::string> plan_options = {});

// Returns a #define line for each macro. A compiler puts them after its own headers, because a -D
// flag would also replace template parameters such as T and N there.
[[nodiscard]] std::string MacroDirectives(const CompilerOptions& options);

}  // namespace warpsmith
