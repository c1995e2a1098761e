// Translates between an evaluation's number in its run and its `ord` in the store.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/base/ids.h"
#include "coordinator/shell/database.h"

namespace warpsmith {

// The store must count rows to find a number. This class remembers every kStride-th row, so that a
// run is counted once, and each later lookup reads at most kStride rows. That is valid because a
// run only gains evaluations until it is deleted, and its id is never reused. Not thread-safe.
class EvaluationNumbers {
 public:
  static constexpr uint64_t kStride = 128;

  // `index` counts from 0. Returns nothing if the run has no such evaluation.
  [[nodiscard]] Result<std::optional<uint64_t>> OrdAt(Database& db, RunId run, uint64_t index);
  // Returns the number, from 1 on, of one of the run's evaluations.
  [[nodiscard]] Result<uint64_t> NumberOf(Database& db, RunId run, uint64_t ord);

 private:
  // Element i is the `ord` of the evaluation with the number i * kStride, and element 0 is 0.
  using Marks = std::vector<uint64_t>;

  [[nodiscard]] Marks& MarksOf(RunId run) {
    return marks_.try_emplace(run, Marks{0}).first->second;
  }

  std::map<RunId, Marks> marks_;
};

}  // namespace warpsmith
