// Traces a pointer in one function of a candidate back to the memory that it may refer to. The
// memory checks (gcc_memory_checks.h) use the result to skip accesses that cannot fail.
#pragma once

// g++'s headers need this order.
// clang-format off
#include <gcc-plugin.h>
#include <backend.h>
#include <tree.h>
#include <gimple.h>
// clang-format on

namespace warpsmith::host {

// The widest access that a GPU makes, and the alignment of every buffer, in bytes.
constexpr unsigned kWidestAccess = 16;

struct PointerOrigin {
  // An `extern __shared__` variable that the pointer may refer to, or null.
  tree dynamic_shared = NULL_TREE;
  // The pointer may refer to a variable of this function.
  bool local = false;
  // The pointer may refer to a buffer, or to a `__device__` or static `__shared__` variable.
  bool other = false;
  // The pointer may refer to a static `__shared__` variable.
  bool static_shared = false;
  // The pointer may come from memory, a caller or an integer, so it may refer to anything.
  bool unknown = false;
  // The proven alignment in bytes, at most kWidestAccess.
  unsigned alignment = kWidestAccess;
};

[[nodiscard]] PointerOrigin OriginOf(tree pointer);

// Returns whether the variable is `__shared__`, static or dynamic.
[[nodiscard]] bool IsSharedVariable(tree variable);
[[nodiscard]] bool IsDynamicShared(tree variable);

// Returns whether the location is in shim/entry.h, which only passes arguments to kernels.
[[nodiscard]] bool IsInEntryCode(location_t location);

[[nodiscard]] bool IsInCandidateSource(location_t location);

// Returns whether the function is defined in the candidate's source.
[[nodiscard]] bool IsInCandidateSource(tree function);

}  // namespace warpsmith::host
