// One evaluation, from a candidate's source to its record. Pure.
//
//   1. The source is decoded, and its form is determined.
//   2. A Python solution runs once, to collect the sources of its extensions.
//   3. The candidate is compiled. An edit of device code reuses an earlier solution's host code.
//   4. Its host code is recorded.
//   5. A device slot verifies and times it, after the baselines of any resized cases are built.
//   6. A failed Python solution may get further attempts, each of which starts again at step 1.
//
// Each method returns one effect, and the caller answers with that effect's event. Sequences are
// independent of each other, so one compiles while another holds the device slot.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "evaluator/core/evaluation_steps.h"
#include "evaluator/evaluator.h"

namespace warpsmith {

class EvaluationSequence {
 public:
  using Effect = std::variant<CollectExtensions, CompileOrder, RecordHostCode, BuildBaselines,
                              LaneOrder, EvaluationEnded>;

  struct Options {
    DeviceFacts device;
    bool allow_direct = false;
    size_t log_bytes = size_t{64} << 10;
    std::vector<size_t> cases;  // These are recorded instead of those that the depth verifies.
  };

  // All attempts use the order's seed.
  EvaluationSequence(EvaluationOrder order, Options options);

  [[nodiscard]] Effect Start();
  [[nodiscard]] Effect On(ExtensionsCollected collected);
  [[nodiscard]] Effect On(CompileDone done);
  [[nodiscard]] Effect On(PreparedCandidate recorded);
  [[nodiscard]] Effect On(BaselinesBuilt built);
  [[nodiscard]] Effect On(DeviceReplied replied);

 private:
  enum class Variation { kNone, kDirect, kOwnWidths, kSmallerCase, kWithoutTf32 };

  struct Attempt {
    EvaluationOrder order;  // Its candidate is empty.
    Variation variation = Variation::kNone;
    Evaluation record;
    PrepareOrder prepare;
    PreparedCandidate prepared;
    std::string compiled_text;
    std::optional<SolutionSources> earlier;  // Its host code stands for the candidate's.
    std::shared_ptr<const CompiledCandidate> earlier_code;
    SharedTask judged_task;  // This is the order's task, or that task with resized cases.
    std::string precision_note = {};
    bool forbidden_tf32 = false;  // A Triton kernel uses TF32, and the task does not allow it.

    [[nodiscard]] bool resized() const;
    [[nodiscard]] bool is_second_try() const;
    [[nodiscard]] bool times_holdout() const;
  };

  Effect BeginAttempt(EvaluationOrder order, Variation variation);
  [[nodiscard]] CompileOrder CompileOrderOf(std::string text) const;
  Effect FailPreparation(Outcome outcome);
  Effect Judge();
  Effect EndAttempt(Outcome outcome);
  Effect TryOwnWidths();
  Effect TrySmallerCase();
  Effect TryCase(const Case& train, Variation variation);
  void WeighOwnWidths();
  Effect TryWithoutTf32();

  std::string candidate_;
  Options options_;
  Attempt attempt_;
  Attempt verdict_;  // So far, this attempt has the evaluation's verdict.
};

}  // namespace warpsmith
