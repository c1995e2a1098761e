// Turns the demangled name of a kernel in the host part into an expression for device code. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace warpsmith {

struct KernelNameContext {
  // Each name in `own_names` gets this prefix, which is the namespace of its translation unit.
  std::string prefix;
  const std::set<std::string_view>* own_names = nullptr;
  // The host's int64_t is `long`, and the device's is `long long`. These members respell them.
  bool long_is_int64 = false;
  bool unsigned_long_is_uint64 = false;
  int overload = 0;  // This is the kernel's number from NumberOverloadedKernels, or 0.
};

// Returns the name that the device part gives an overloaded kernel.
std::string OverloadName(std::string_view name, int overload);

// Returns nothing if a template argument has no name outside of its function, as a lambda has none.
// The result contains only names, numbers and the punctuation of template arguments.
[[nodiscard]] std::optional<std::string> DeviceKernelName(std::string_view demangled,
                                                          const KernelNameContext& context);

}  // namespace warpsmith
