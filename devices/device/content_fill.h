// Content as content_value.h defines it, drawn on a CPU in loops that vectorise. Thread-safe.
#pragma once

#include "devices/device/oracle_device.h"

namespace warpsmith {

// Writes content.elements elements of content.dtype at `data`.
void FillContent(void* data, const Content& content);

}  // namespace warpsmith
