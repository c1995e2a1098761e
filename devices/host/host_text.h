// What may not stand in a candidate for the host device, seen from the text alone: includes outside
// the allow-list, directives that read files, and what a CPU cannot do, named as such; with what no
// device allows (devices/device/device_code.h). The checks of the object (object_file.h) and the
// sandbox stand behind it. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "devices/device/source_text.h"

namespace warpsmith {

std::optional<Rejected> CheckHostText(std::string_view text);

// Headers that candidates may include. All are empty: the shim has their content in place.
const std::vector<std::string>& HostHeaders();

// What a name of CUDA's is that a CPU cannot do, "clusters" for __clusterIdx; nothing for other
// names.
std::optional<std::string_view> WhatACpuLacks(std::string_view name);

}  // namespace warpsmith
