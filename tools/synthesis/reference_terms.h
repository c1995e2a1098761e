// Parses a task's reference into its data flow, without libtorch. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith::synthesis {

struct Term {
  enum class Kind : uint8_t { kConstant, kInput, kList, kCall };
  Kind kind = Kind::kConstant;
  // This is a literal's text or a function's name. `torch.f(x)`, `x.f()` and `x.f` are all calls of
  // "f". Infix operators have their ATen names, `x[0]` is "getitem", and `x[1:]` is "slice".
  std::string name;
  std::vector<size_t> arguments;  // These are indices of earlier terms.
};

// Returns the terms in execution order. The last one is the list of returned values. Returns
// kInvalidInput unless the source is one function of assignments and a `return`, as importers and
// the synthesizer write it.
[[nodiscard]] Result<std::vector<Term>> ParseReferenceTerms(std::string_view source);

}  // namespace warpsmith::synthesis
