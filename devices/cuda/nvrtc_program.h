// Assembles what NVRTC compiles for a candidate: the preludes, the author's device code, a table of
// each kernel's parameters, and the options.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "devices/cuda/nvrtc.h"
#include "devices/device/device_unit.h"

namespace warpsmith {

// The table of kernel i is the device variable with this prefix and the suffix i.
constexpr std::string_view kTablePrefix = "warpsmith_parameters_";

// Returns every folder in which a candidate's headers can be.
[[nodiscard]] std::vector<std::filesystem::path> IncludeFolders(const Nvrtc& nvrtc);

// `includes` are the headers that the unit includes. The program's name expressions are the unit's
// kernels, followed by its variables. A CUTLASS header requires that CutlassFolders() is not empty.
[[nodiscard]] NvrtcProgram MakeProgram(const Nvrtc& nvrtc, const DeviceUnit& unit,
                                       const std::vector<std::string>& includes,
                                       const std::string& architecture);

}  // namespace warpsmith
