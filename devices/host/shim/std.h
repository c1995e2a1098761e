// Host device: the standard names of every device, and what else a CPU's candidates find without an
// include.
#pragma once

#include "types.h"

#include "devices/device/standard_names.cuh"

namespace std {

using ::memcpy;
using ::memmove;
using ::memset;

// NVRTC brings these two itself.
template <class T>
constexpr remove_reference_t<T>&& move(T&& value) noexcept {
  return static_cast<remove_reference_t<T>&&>(value);
}
template <class T>
constexpr T&& forward(remove_reference_t<T>& value) noexcept {
  return static_cast<T&&>(value);
}

}  // namespace std
