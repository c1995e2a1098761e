#include "tools/synthesis/value_range.h"

#include <algorithm>
#include <cmath>
#include <initializer_list>

namespace warpsmith::synthesis {
namespace {

void SetInterval(ValueRange& range, std::initializer_list<double> extremes) {
  range.low = std::clamp(std::min(extremes), -kUnbounded, kUnbounded);
  range.high = std::clamp(std::max(extremes), -kUnbounded, kUnbounded);
}

}  // namespace

bool ValueRange::bounded() const { return low > -1e3 && high < 1e3; }

bool ValueRange::Straddles(double point) const {
  return !reduced && low < point && point < high && std::abs(point) <= 2 * rms;
}

ValueRange UniformRange(double low, double high) {
  return {.low = low, .high = high, .rms = std::sqrt((low * low + low * high + high * high) / 3)};
}

ValueRange MappedRange(const ValueRange& range, const std::function<double(double)>& function,
                       double turning_point) {
  const auto at = [&](double x) { return function(std::clamp(x, range.low, range.high)); };
  ValueRange mapped = range;
  SetInterval(mapped, {at(range.low), at(turning_point), at(range.high)});
  double squares = 0;
  for (const double factor : {-1.35, -0.4, 0.4, 1.35}) {
    const double sign = range.low >= 0 ? 1 : range.high <= 0 ? -1 : std::copysign(1.0, factor);
    const double value = at(sign * std::abs(factor) * range.rms);
    squares += value * value;
  }
  mapped.rms = std::sqrt(squares / 4);
  mapped.heavy_tail = range.heavy_tail && !mapped.bounded();
  return mapped;
}

ValueRange SumRange(const ValueRange& a, const ValueRange& b) {
  ValueRange sum{.rms = std::sqrt(a.rms * a.rms + b.rms * b.rms),
                 .heavy_tail = a.heavy_tail || b.heavy_tail,
                 .reduced = a.reduced && b.reduced};
  SetInterval(sum, {a.low + b.low, a.high + b.high});
  return sum;
}

ValueRange ProductRange(const ValueRange& a, const ValueRange& b) {
  ValueRange product{.rms = a.rms * b.rms,
                     .heavy_tail = a.heavy_tail || b.heavy_tail || (!a.bounded() && !b.bounded()),
                     .reduced = a.reduced && b.reduced};
  SetInterval(product, {a.low * b.low, a.low * b.high, a.high * b.low, a.high * b.high});
  return product;
}

ValueRange UnionRange(const ValueRange& a, const ValueRange& b) {
  return {.low = std::min(a.low, b.low),
          .high = std::max(a.high, b.high),
          .rms = std::max(a.rms, b.rms),
          .heavy_tail = a.heavy_tail || b.heavy_tail,
          .reduced = a.reduced && b.reduced};
}

ValueRange RangeWithZeros(ValueRange range) {
  SetInterval(range, {range.low, 0, range.high});
  return range;
}

ValueRange WeightedSumRange(const ValueRange& range) {
  // Weights are uniform in [-1, 1) before scaling, so their variance is a third.
  return {
      .rms = range.rms / std::sqrt(3.0), .heavy_tail = range.heavy_tail, .reduced = range.reduced};
}

}  // namespace warpsmith::synthesis
