// Interval analysis of index expressions over the sizes that a task lists. Pure.
#pragma once

#include <map>
#include <span>
#include <string>

#include "common/model/tasks/task.h"
#include "generator/fusion/index.h"

namespace warpsmith::fusion {

// Each dimension ranges from its smallest to its largest value in the cases, independently of the
// others. Each variable ranges over its extent.
class SizeRanges {
 public:
  SizeRanges() = default;
  explicit SizeRanges(std::span<const Dims> cases);

  // Returns an upper bound on the magnitude of the polynomial, and of each partial sum and product
  // in any order of evaluation. The operands of its divisions are expressions of their own.
  [[nodiscard]] double Peak(const Index& index) const;

 private:
  // A double is exact below 2^53, and does not overflow where an int64_t would.
  struct Interval {
    double low = 0;
    double high = 0;
  };

  [[nodiscard]] Interval Of(const Index& index) const;
  [[nodiscard]] Interval Of(const Index::Term& term) const;
  [[nodiscard]] Interval Of(const AtomPtr& atom) const;
  [[nodiscard]] Interval OfQuotient(const AtomPtr& quotient) const;

  std::map<std::string, Interval> dimensions_;
};

}  // namespace warpsmith::fusion
