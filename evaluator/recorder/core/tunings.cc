#include "evaluator/recorder/core/tunings.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "evaluator/recorder/core/recorded_steps.h"

namespace warpsmith {

bool IsPlainName(std::string_view name) {
  constexpr size_t kMaxNameBytes = 256;
  return name.size() <= kMaxNameBytes &&
         std::ranges::all_of(name, [](char c) { return c >= ' ' && c <= '~'; });
}

Status CheckTunings(const Recording& recording) {
  const std::vector<Tuning>& tunings = recording.tunings;
  if (tunings.size() > kMaxTunings)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the host code autotunes for {} kernels and keys; at most {}",
                            tunings.size(), kMaxTunings));
  const auto is_valid = [](const Tuning& tuning) {
    return IsPlainName(tuning.kernel) && tuning.configs.size() <= kMaxTunedConfigs &&
           std::ranges::all_of(tuning.configs, IsPlainName) &&
           !std::ranges::all_of(tuning.configs, &std::string::empty);
  };
  const auto names_a_config = [&](const RecordedStep& step) {
    return step.tuning < 0 ||
           (std::cmp_less(step.tuning, tunings.size()) &&
            step.config < tunings[static_cast<size_t>(step.tuning)].configs.size());
  };
  if (std::ranges::all_of(tunings, is_valid) &&
      std::ranges::all_of(AllSteps(recording), names_a_config))
    return {};
  return Fail(ErrorCode::kInvalidInput, "the recorded autotuning configurations are invalid");
}

TunedConfigs FirstConfigs(std::span<const Tuning> tunings) {
  TunedConfigs configs;
  for (const Tuning& tuning : tunings) {
    const auto first = std::ranges::find_if_not(tuning.configs, &std::string::empty);
    configs.push_back(static_cast<uint32_t>(first - tuning.configs.begin()));
  }
  return configs;
}

bool IsSelected(const RecordedStep& step, const TunedConfigs& configs) {
  return step.tuning < 0 || configs.at(static_cast<size_t>(step.tuning)) == step.config;
}

std::string TunedKernelName(std::string_view kernel, std::string_view config) {
  return fmt::format("{}[{}]", kernel, config);
}

}  // namespace warpsmith
