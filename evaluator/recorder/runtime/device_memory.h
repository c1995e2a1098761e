// What launches need to know about memory that the host can address.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace warpsmith::recorder {

// Returns a host array with this content that kernels may also use, such as a launcher's shape.
const void* ShareWithDevice(std::string_view bytes);

// Returns the bytes that a kernel gets for an argument. A pointer into a shared array becomes one
// into its copy on the device, which the first use uploads.
std::string DeviceArgument(std::string_view bytes);

}  // namespace warpsmith::recorder
