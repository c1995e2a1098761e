// Visits every place where a step names a buffer. Pure.
#pragma once

#include <cstdint>

#include "schema/plan.h"

namespace warpsmith {

// Calls visit(int32_t& buffer, int64_t& offset) for each reference. Null pointers are skipped.
template <typename Visit>
void ForEachBufferReference(ResolvedLaunch& step, const Visit& visit) {
  const auto visit_one = [&](auto& reference) {
    if (reference.buffer >= 0) visit(reference.buffer, reference.offset);
  };
  for (ResolvedArgument& argument : step.arguments) {
    visit_one(argument);
    for (EmbeddedPointer& pointer : argument.pointers) visit_one(pointer);
    for (EmbeddedTensorMap& map : argument.tensor_maps) visit_one(map);
  }
  for (OperatorArgument& argument : step.call.arguments)
    for (BufferView& view : argument.tensors) visit_one(view);
  for (BufferView& view : step.call.results) visit_one(view);
}

}  // namespace warpsmith
