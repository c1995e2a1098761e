// Computes a variance in the same pass over its row as the mean. Pure.
#pragma once

#include "generator/fusion/choices.h"
#include "generator/fusion/graph.h"
#include "generator/fusion/target.h"

namespace warpsmith::fusion {

// Expands sum((x - m)^2) into sum(x^2) - 2 m sum(x) + n m^2 where a GPU cannot cache the row. The
// sums are float64, so the cancellation costs float32's precision only if the mean exceeds 10,000
// standard deviations.
[[nodiscard]] Graph ChooseVarianceMethods(const Graph& graph, const Target& target,
                                          Choices& choices);

}  // namespace warpsmith::fusion
