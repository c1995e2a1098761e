// What follows from an element type.
#pragma once

#include <cstddef>

#include "schema/device.h"

namespace warpsmith {

size_t SizeOf(Dtype dtype);  // bytes
bool IsFloating(Dtype dtype);
constexpr bool IsFloat8(Dtype dtype) {
  return dtype == Dtype::kFloat8E4m3fn || dtype == Dtype::kFloat8E5m2;
}

}  // namespace warpsmith
