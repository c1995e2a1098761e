// Lists the memory accesses of a statement, for the passes that instrument them.
#pragma once

#include "devices/host/runtime/gcc_pointer_origin.h"
#include "devices/host/runtime/protocol.h"

namespace warpsmith::host {

struct Access {
  gimple* statement = nullptr;
  AccessKind kind = AccessKind::kRead;
  // The access covers `bytes` at `offset` from `pointer`.
  tree pointer = NULL_TREE;
  tree offset = NULL_TREE;
  tree bytes = NULL_TREE;
  // The MEM_REF whose type must be aligned. It is null for a named variable and for a call.
  tree dereference = NULL_TREE;
  bool is_volatile = false;
};

// Adds the statement's accesses through pointers and to thread-local variables, which hold shared
// memory. Writes come before reads.
void AddAccesses(gimple* statement, vec<Access>* accesses);

// Returns a constant of type size_t.
[[nodiscard]] tree Word(uint64_t value);
[[nodiscard]] tree Compute(tree_code code, tree a, tree b);

}  // namespace warpsmith::host
