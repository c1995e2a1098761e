// The autotuning choices of a recording. It holds the steps of all configurations, and a plan keeps
// those of one configuration per tuning. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "schema/recording.h"

namespace warpsmith {

constexpr size_t kMaxTunings = 32;
constexpr size_t kMaxTunedConfigs = 8;

// This holds one index into Tuning::configs per tuning.
using TunedConfigs = std::vector<uint32_t>;

// Returns whether untrusted text is short and printable enough to name a kernel or a configuration.
[[nodiscard]] bool IsPlainName(std::string_view name);

// Checks the limits, and that each step names a configuration that exists. The functions below
// require a recording that passes.
[[nodiscard]] Status CheckTunings(const Recording& recording);

// Returns the first configuration of each tuning that is not skipped.
[[nodiscard]] TunedConfigs FirstConfigs(std::span<const Tuning> tunings);

[[nodiscard]] bool IsSelected(const RecordedStep& step, const TunedConfigs& configs);

// Returns the name that records give to one configuration of a kernel.
[[nodiscard]] std::string TunedKernelName(std::string_view kernel, std::string_view config);

}  // namespace warpsmith
