// How the tables that both compilers append to a candidate write a parameter's type: one byte, its
// ParameterType, or for a pointer kPointerCode plus that of what it points at. Pure.
#pragma once

#include <cstdint>

#include "schema/plan.h"

namespace warpsmith {

constexpr uint8_t kPointerCode = 64;  // text/parameter_table.cuh and shim/entry.h write it

// Adds the parameter to the kernel's. False: there is no such code.
inline bool AddParameter(uint8_t code, KernelInfo& kernel) {
  const bool pointer = code >= kPointerCode;
  const uint8_t type = pointer ? code - kPointerCode : code;
  if (!IsKnown(static_cast<ParameterType>(type))) return false;
  kernel.parameters.push_back(pointer ? ParameterType::kPointer : static_cast<ParameterType>(type));
  kernel.pointees.push_back(pointer ? static_cast<ParameterType>(type)
                                    : ParameterType::kUnsupported);
  return true;
}

}  // namespace warpsmith
