// One task, as an oracle knows it: its compiled reference, its cases' bounds, and what outputs are
// held to. Kept between evaluations, for all that does not depend on the candidate.
// Thread-compatible: the oracle's one thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/random.h"
#include "common/model/outcome.h"
#include "devices/device/oracle_device.h"
#include "evaluator/oracle/bounds.h"
#include "evaluator/oracle/case_buffers.h"
#include "evaluator/oracle/comparator.h"
#include "evaluator/oracle/reference.h"

namespace warpsmith {

// How an evaluation ends early; nothing: it goes on.
using Ending = std::optional<Outcome>;

// An operating error of the oracle's own, as an outcome: never the candidate's fault.
Outcome InfrastructureFrom(const Error& error);

// A wrong output's report says on what content it was found.
Ending OnContent(Ending ending, Arrangement how);

// What the outputs should be for the inputs of a set.
struct Truth {
  Values exact;  // in fp64
  // In the reference's own dtypes, without TF32: where some output is compared bit by bit, or by
  // what it points at.
  Values native;
  Values intermediates;  // Outputs with an `index_into` expression point into these.
  // Computes `native` on demand, while the set still holds the same inputs.
  std::function<Result<Values>()> run_native;
};

// A candidate's outputs in one buffer set, against what they should be.
class CaseJudge {
 public:
  CaseJudge(const Task& task, const Case& judged, const CaseBounds& bounds);

  // `buffers`: the task's inputs, then its outputs.
  Result<Truth> TruthFor(const Reference& reference, const BufferSet& set,
                         std::span<const BufferSpec> buffers) const;
  // Reports destroy the output's content. `look`: an element from which on they show it; empty:
  // none.
  Ending AgainstTruth(BufferSet& set, const Truth& truth,
                      const std::vector<int64_t>& look = {}) const;
  // Whether they are near enough to the alternating baseline's on the same content. Where not, it
  // may be the baseline that is off: AgainstTruth decides.
  Result<bool> NearBaseline(const BufferSet& set, const Values& baseline) const;
  // Whether another baseline's results on the set's inputs are right: as a candidate's must be, or
  // off by no more than eager PyTorch, which may use TF32 too, allows.
  Result<bool> IsRightBaseline(const BufferSet& set, const Values& got, const Values& eager,
                               const Truth& truth) const;

 private:
  // What an output is held to.
  struct Measure {
    ElementRule rule;
    std::optional<LocalTolerance> local;
  };
  Comparand Compared(const BufferSet& set, size_t output, const Values& expected,
                     const Measure& measure, const Values& intermediates) const;
  // Returns whether eager PyTorch is finite and within the task's tolerance on the set's inputs.
  Result<bool> IsWellBehaved(const BufferSet& set, const Truth& truth) const;
  // Returns whether eager PyTorch's result for this output would pass as a candidate's.
  Result<bool> EagerPasses(const BufferSet& set, const Truth& truth, size_t output) const;

  const Task& task_;
  const Case& case_;
  const bool widened_, has_offset_;
  std::vector<Measure> against_exact_, against_baseline_;
};

// A case that no suite lists.
struct UnlistedCase {
  Task task;  // with its scalars
  Reference reference;
  Case judged;
  CaseBounds bounds;
};

class KnownTask {
 public:
  // Compiles the reference and lints the task. kInvalidInput: the task cannot be used, and why.
  static Result<std::unique_ptr<KnownTask>> Make(const Task& task, OracleDevice& device);

  const Task& task() const { return task_; }
  const Reference& reference() const { return reference_; }
  // Measured at first use.
  Result<const CaseBounds*> Bounds(size_t case_index, OracleDevice& device);
  // How the content of a case is rearranged to try candidates on it once more, and what they are
  // held to there: where the reference is well behaved. Measured at first use.
  const std::vector<PatternCheck>& Arrangements(size_t case_index, OracleDevice& device);
  // What the baseline took in the last rounds of a case's timing that no candidate was part of, in
  // microseconds; the timing's to keep.
  std::vector<double>& FreeRounds(size_t case_index) { return free_rounds_us_[case_index]; }
  // A case near the listed ones, with other scalars. Which one says a number that no candidate
  // knows: the same number, the same case. Null: the task leaves no room for one. Valid until the
  // next call.
  const UnlistedCase* Unlisted(OracleDevice& device, uint16_t which, bool other_scalars);

 private:
  KnownTask(const Task& task, Reference reference)
      : task_(task), reference_(std::move(reference)) {}

  Task task_;
  Reference reference_;
  std::map<size_t, CaseBounds> bounds_;
  std::map<size_t, std::vector<PatternCheck>> arrangements_;
  std::map<size_t, std::vector<double>> free_rounds_us_;
  // An entry is null if there is no such case.
  std::map<std::pair<uint16_t, bool>, std::unique_ptr<UnlistedCase>> unlisted_;
};

}  // namespace warpsmith
