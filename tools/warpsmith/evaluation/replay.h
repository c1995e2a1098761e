// Two evaluations of one candidate, side by side. Pure.
#pragma once

#include <string>

#include "schema/outcome.h"

namespace warpsmith {

// Whether both came to the same: the same word, and where it was wrong, on the same case.
bool SameVerdict(const Evaluation& before, const Evaluation& again);

// Verdicts and timings, what judged differently, and what follows; several lines.
std::string Compare(const Evaluation& before, const Evaluation& again);

}  // namespace warpsmith
