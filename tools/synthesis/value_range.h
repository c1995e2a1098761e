// Tracks the values of a tensor while a graph is drawn, so that each operator gets operands on
// which it is defined and does not saturate. All functions are pure.
#pragma once

#include <functional>

namespace warpsmith::synthesis {

// This finite number stands for an unbounded end of an interval, so that products give no NaN.
constexpr double kUnbounded = 1e30;

struct ValueRange {
  // Every element lies in [low, high] at every size.
  double low = -kUnbounded;
  double high = kUnbounded;
  // This is an estimate of the root mean square at the GPU's sizes.
  double rms = 1;
  // Rare elements are far larger than `rms`, as after `exp`.
  bool heavy_tail = false;
  // The elements are statistics of many values, so they vary little with the input data.
  bool reduced = false;

  [[nodiscard]] bool bounded() const;
  // Returns whether logarithms and quotients of the elements are well conditioned.
  [[nodiscard]] bool positive() const { return low >= 0.05; }
  // Returns whether elements can be expected on both sides of `point`.
  [[nodiscard]] bool Straddles(double point) const;
  // Returns whether an activation such as tanh is neither saturated nor linear on the elements.
  [[nodiscard]] bool moderate() const { return rms >= 0.02 && rms <= 4; }
};

[[nodiscard]] ValueRange UniformRange(double low, double high);

// Returns the range of `function` on the elements. The function must be monotonic on each side of
// its only extremum, `turning_point`.
[[nodiscard]] ValueRange MappedRange(const ValueRange& range,
                                     const std::function<double(double)>& function,
                                     double turning_point = 0);

[[nodiscard]] ValueRange SumRange(const ValueRange& a, const ValueRange& b);
[[nodiscard]] ValueRange ProductRange(const ValueRange& a, const ValueRange& b);
// Returns the range of a tensor that takes each element from `a` or from `b`.
[[nodiscard]] ValueRange UnionRange(const ValueRange& a, const ValueRange& b);
// Returns the range of a tensor in which some elements are replaced by zeros.
[[nodiscard]] ValueRange RangeWithZeros(ValueRange range);
// Returns the range of a matrix product or a convolution with weights that are scaled by fan-in.
[[nodiscard]] ValueRange WeightedSumRange(const ValueRange& range);

}  // namespace warpsmith::synthesis
