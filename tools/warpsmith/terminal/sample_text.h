// Formats a run's samples for `warpsmith samples`. Pure.
#pragma once

#include <span>
#include <string>

#include "schema/samples.h"

namespace warpsmith {

// Returns a table with a row for each turn, and a line for each step without a gradient.
[[nodiscard]] std::string SampleTable(std::span<const TrainingSample> samples);

// Returns the sample's table, followed by its messages.
[[nodiscard]] std::string SampleConversation(const TrainingSample& sample);

}  // namespace warpsmith
