// One task, as an oracle knows it: its compiled reference, and the bounds of its cases. It is kept
// between evaluations, for all that does not depend on the candidate.
// Thread-compatible: the oracle's one thread.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "evaluator/oracle/bounds.h"
#include "evaluator/oracle/preparation_cache.h"
#include "evaluator/oracle/reference.h"

namespace warpsmith {

// A case that no suite lists.
struct UnlistedCase {
  Task task;  // It has the case's own scalars.
  Reference reference;
  Case judged;
  CaseBounds bounds;
};

class KnownTask {
 public:
  // Compiles the reference and lints the task. The error kInvalidInput says why the task cannot be
  // used. `device` and `cache` must outlive the object.
  [[nodiscard]] static Result<std::unique_ptr<KnownTask>> Make(const Task& task,
                                                               OracleDevice& device,
                                                               PreparationCache& cache);

  [[nodiscard]] const Task& task() const { return task_; }
  [[nodiscard]] const Reference& reference() const { return reference_; }

  // The next five functions may measure at their first use, which unloads a large module from the
  // runner.
  [[nodiscard]] Result<const CaseBounds*> Bounds(size_t case_index);
  // Returns the bounds at dims that no case lists, or null if the reference is undefined there.
  [[nodiscard]] Result<const CaseBounds*> BoundsAt(const Dims& dims);
  // Returns the input patterns on which the reference is well behaved, with their bounds.
  [[nodiscard]] Result<std::span<const PatternCheck>> Patterns(size_t case_index);
  // Returns those of the `wanted` patterns, which must be the same in each call, at unlisted dims.
  [[nodiscard]] Result<std::span<const PatternCheck>> PatternsAt(const Dims& dims,
                                                                 const CaseBounds& drawn,
                                                                 std::vector<int> wanted);
  // Returns a case near the listed ones, or null if the task leaves no room for one. `which` is a
  // number that no candidate knows, and selects the case. The result is valid until the next call.
  [[nodiscard]] Result<const UnlistedCase*> Unlisted(uint16_t which, bool other_scalars);

  // Holds the baseline's times in the last rounds of a case's timing that no candidate was part of.
  [[nodiscard]] std::vector<double>& FreeRounds(size_t case_index) {
    return free_rounds_us_[case_index];
  }

  // Returns the checks that could not be prepared, because the device's memory did not hold them.
  [[nodiscard]] const std::set<std::string>& skipped() const { return skipped_; }
  // Returns whether they should be tried again. Another process may have held the memory.
  [[nodiscard]] bool ShouldPrepareAgain() const;

 private:
  KnownTask(const Task& task, Reference reference, OracleDevice& device, PreparationCache& cache);

  [[nodiscard]] std::string PartName(const std::string& part, const Dims& dims = {}) const;
  // Returns an empty part for a check that ran out of memory, and lists that check as skipped.
  [[nodiscard]] Result<PreparedPart> PrepareCheck(const std::string& check, const Dims& dims,
                                                  const PreparationCache::Measure& measure);

  Task task_;
  std::string digest_;
  Reference reference_;
  OracleDevice* device_;
  PreparationCache* cache_;
  std::chrono::steady_clock::time_point made_ = std::chrono::steady_clock::now();
  std::set<std::string> skipped_;
  std::map<size_t, CaseBounds> bounds_;
  std::map<size_t, CaseBounds> linted_bounds_;  // The lint measured them, and they are not stored.
  std::map<Dims, PreparedPart> bounds_at_;
  std::map<Dims, std::vector<PatternCheck>> patterns_;
  std::map<size_t, std::vector<double>> free_rounds_us_;
  // An entry is null if there is no such case.
  std::map<std::pair<uint16_t, bool>, std::unique_ptr<UnlistedCase>> unlisted_;
};

}  // namespace warpsmith
