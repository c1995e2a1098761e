// Noise whose truth is known, for tests.
#pragma once

#include <cmath>
#include <numbers>

#include "common/base/random.h"

namespace warpsmith {

// Of mean 0 and deviation 1 (Box and Muller).
inline double Normal(Random& random) {
  const double u = 1 - random.Uniform();
  return std::sqrt(-2 * std::log(u)) * std::cos(2 * std::numbers::pi * random.Uniform());
}

}  // namespace warpsmith
