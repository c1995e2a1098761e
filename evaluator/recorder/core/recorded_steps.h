// Lists the steps of all calls in a recording. Pure.
#pragma once

#include <functional>
#include <type_traits>
#include <vector>

#include "schema/recording.h"

namespace warpsmith {

// The references are const if the recording is.
template <typename AnyRecording>
[[nodiscard]] auto AllSteps(AnyRecording& recording) {
  using AnyStep = std::remove_reference_t<decltype(recording.steps.front())>;
  std::vector<std::reference_wrapper<AnyStep>> steps(recording.steps.begin(),
                                                     recording.steps.end());
  for (auto& call : recording.later_calls)
    steps.insert(steps.end(), call.steps.begin(), call.steps.end());
  return steps;
}

}  // namespace warpsmith
