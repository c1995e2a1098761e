// Builds what a recorder learns about one case. Pure.
#pragma once

#include <cstdint>

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "schema/recording.h"

namespace warpsmith {

// Returns the case's sizes and scalars, the device's limits, and an address for each buffer. Equal
// arguments give equal requests. A request holds no seed and no device identity.
//
// The only input data is a value for each one-element input of a KernelBench problem, which follows
// from `secret`. An evaluation passes SecretCaseOf its seed, so that recordings can be cached.
//
// An input that an output updates in place has the output's address. The result is an error if
// `dims` do not belong to the task.
[[nodiscard]] Result<RecordRequest> MakeRecordRequest(const Task& task, const Dims& dims,
                                                      const DeviceFacts& device,
                                                      uint16_t secret = 0);

}  // namespace warpsmith
