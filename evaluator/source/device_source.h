// Writes the device part of a candidate: the kernels that the host part can launch, and the
// declarations that they reach. The result has no macros and no host code, and it must still pass a
// device compiler's checks. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "evaluator/source/program.h"

namespace warpsmith {

// A kernel or a variable that the host part of one translation unit refers to.
struct DeviceReference {
  size_t unit = 0;
  std::string name;  // A kernel's name is demangled, as in "ns::scale<float, 4>".
  int overload = 0;  // This is a kernel's number from NumberOverloadedKernels, or 0.
};

struct DeviceSource {
  std::string text;
  // These expressions name the requested kernels and variables in `text`, in their order.
  std::vector<std::string> kernels;
  std::vector<std::string> variables;
  bool asserts_disabled = false;
  std::vector<int> origins;  // Element i is the candidate's line for line i + 1 of `text`.
};

// If several translation units have kernels, each gets a namespace, so their names cannot clash.
[[nodiscard]] Result<DeviceSource> MakeDeviceSource(const SourceProgram& program,
                                                    const std::vector<DeviceReference>& kernels,
                                                    const std::vector<DeviceReference>& variables);

}  // namespace warpsmith
