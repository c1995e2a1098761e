// Rewrites CUDA's launch syntax into C++. Pure, and linear in the tokens.
#pragma once

#include <span>

#include "evaluator/source/source_files.h"

namespace warpsmith {

// Returns whether `<<<` starts at `at`.
bool StartsLaunch(std::span<const SourceToken> tokens, size_t at);

// Turns `kernel<<<grid, block>>>(arguments)` into
// `(WARPSMITH_LAUNCH(grid, block) kernel(arguments))`. As under nvcc, the launch becomes an
// ordinary call, so the compiler deduces template arguments, converts arguments and picks
// overloads.
[[nodiscard]] Result<Tokens> RewriteLaunches(std::span<const SourceToken> tokens,
                                             const SourceFiles& files);

// Appends the tokens of generated code, which get the line and column of `place`.
void AppendGenerated(std::initializer_list<std::string_view> texts, const SourceToken& place,
                     Tokens& out);

}  // namespace warpsmith
