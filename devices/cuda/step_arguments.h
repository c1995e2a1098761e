// Turns the arguments of a plan's step into the bytes that the driver takes, for one buffer set.
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>

#include "devices/cuda/driver.h"
#include "schema/plan.h"

namespace warpsmith {

// Returns the first index or size in the plan that would make the runner read out of bounds. The
// functions below require a plan that passes this check.
[[nodiscard]] std::optional<std::string> MalformedStep(const ResolvedPlan& plan, size_t kernels);

[[nodiscard]] size_t ArgumentSize(const ResolvedArgument& argument);

// Estimates how many entries of the driver's launch queue the step takes.
[[nodiscard]] size_t QueueSlots(const ResolvedLaunch& step);

// Encodes a tensor map whose tensor starts at `address`.
using TensorMapEncoder =
    std::function<CUresult(const EmbeddedTensorMap& map, uint64_t address, CUtensorMap& encoded)>;

// Returns a pointer argument's device address, or 0 for a null pointer.
[[nodiscard]] uint64_t PointerValue(const ResolvedArgument& argument,
                                    std::span<const uint64_t> addresses);

// Returns an aggregate's or an upload's bytes, with the pointers and tensor maps of the buffer set
// whose buffers start at `addresses`.
[[nodiscard]] CudaResult<std::string> RelocatedBytes(const ResolvedArgument& argument,
                                                     std::span<const uint64_t> addresses,
                                                     const TensorMapEncoder& encode);

// Returns the bytes of a kernel parameter.
[[nodiscard]] CudaResult<std::string> ParameterBytes(const ResolvedArgument& argument,
                                                     std::span<const uint64_t> addresses,
                                                     const TensorMapEncoder& encode);

}  // namespace warpsmith
