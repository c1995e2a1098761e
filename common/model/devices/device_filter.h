// Which devices of a mixed fleet will do for some work (docs/operations.md). Pure.
#pragma once

#include <string>

#include "common/base/result.h"
#include "schema/device.h"
#include "schema/run.h"

namespace warpsmith {

// `of_worker`: how many devices its worker has. Names are compared whatever their case. The
// filter's `parts` concern the worker, so the caller checks them (worker_parts.h).
bool Passes(const DeviceFilter& filter, const DeviceFacts& device, size_t of_worker);

// "model H200, 80 GiB or more"; empty: any device passes.
std::string Describe(const DeviceFilter& filter);

// kInvalidInput names the field and what to write instead.
Status CheckFilter(const DeviceFilter& filter);

}  // namespace warpsmith
