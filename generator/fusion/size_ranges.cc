#include "generator/fusion/size_ranges.h"

#include <algorithm>
#include <cmath>

namespace warpsmith::fusion {

SizeRanges::SizeRanges(std::span<const Dims> cases) {
  for (const Dims& dims : cases) {
    for (const auto& [name, size] : dims) {
      const auto value = static_cast<double>(size);
      Interval& range = dimensions_.try_emplace(name, Interval{value, value}).first->second;
      range = {std::min(range.low, value), std::max(range.high, value)};
    }
  }
}

double SizeRanges::Peak(const Index& index) const {
  Interval sums;
  double peak = 0;
  for (const Index::Term& term : index.terms()) {
    double product = std::abs(static_cast<double>(term.coefficient));
    for (const AtomPtr& factor : term.factors) {
      const Interval range = Of(factor);
      product *= std::max({1.0, -range.low, range.high});
    }
    const Interval range = Of(term);
    sums = {sums.low + std::min(range.low, 0.0), sums.high + std::max(range.high, 0.0)};
    peak = std::max({peak, product, -sums.low, sums.high});
  }
  return peak;
}

SizeRanges::Interval SizeRanges::Of(const Index& index) const {
  Interval sum;
  for (const Index::Term& term : index.terms()) {
    const Interval range = Of(term);
    sum = {sum.low + range.low, sum.high + range.high};
  }
  return sum;
}

SizeRanges::Interval SizeRanges::Of(const Index::Term& term) const {
  const auto coefficient = static_cast<double>(term.coefficient);
  Interval a{coefficient, coefficient};
  for (const AtomPtr& factor : term.factors) {
    const Interval b = Of(factor);
    const auto [low, high] =
        std::minmax({a.low * b.low, a.low * b.high, a.high * b.low, a.high * b.high});
    a = {low, high};
  }
  return a;
}

SizeRanges::Interval SizeRanges::Of(const AtomPtr& atom) const {
  if (atom->kind == Atom::Kind::kDimension) return dimensions_.at(atom->name);
  if (atom->kind == Atom::Kind::kQuotient) return OfQuotient(atom);
  const Interval a = Of(atom->a);
  const Interval b = Of(atom->b);
  switch (atom->kind) {
    case Atom::Kind::kVariable: return {0, std::max(0.0, a.high - 1)};
    case Atom::Kind::kMin: return {std::min(a.low, b.low), std::min(a.high, b.high)};
    case Atom::Kind::kMax: return {std::max(a.low, b.low), std::max(a.high, b.high)};
    case Atom::Kind::kRemainder: {
      const double largest = std::max({1.0, -b.low, b.high}) - 1;
      return {std::clamp(a.low, -largest, 0.0), std::clamp(a.high, 0.0, largest)};
    }
    default: return a;
  }
}

SizeRanges::Interval SizeRanges::OfQuotient(const AtomPtr& quotient) const {
  const Interval a = Of(quotient->a);
  Interval b = Of(quotient->b);
  // A divisor that varies is a size, which is positive wherever a kernel divides by it.
  if (b.high >= 0) b = {std::max(b.low, 1.0), std::max(b.high, 1.0)};
  auto [low, high] = std::minmax({a.low / b.low, a.low / b.high, a.high / b.low, a.high / b.high});
  // Intervals miss that `i / cols` is below `rows` if `i` is below `rows * cols`.
  if (!quotient->variables.empty() && a.low >= 0 && b.low < b.high)
    if (const auto bound = UpperBound(Index(quotient)))
      high = std::clamp(Of(*bound).high, low, high);
  return {std::trunc(low), std::trunc(high)};
}

}  // namespace warpsmith::fusion
