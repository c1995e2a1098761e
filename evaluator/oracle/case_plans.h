// The plans of one candidate during one evaluation. Not shared among threads.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "evaluator/recorder/core/call_plans.h"
#include "evaluator/recorder/core/tunings.h"
#include "schema/child.h"

namespace warpsmith {

// Asks the supervisor to record a case, and waits for the answer.
using AskForRecording = std::function<Result<RecordedCase>(const RecordRequest&)>;

class CasePlans {
 public:
  // All arguments must outlive this object.
  CasePlans(const EvaluateRequest& request, const DeviceFacts& device, const AskForRecording& ask);

  // Resolves the candidate's written plan, or the recording of its host code. A case is recorded at
  // most once, so verification and timing run the same plan even if the host code is not
  // deterministic.
  [[nodiscard]] std::variant<ResolvedPlan, Outcome> For(const Task& task, const Dims& dims);

  // Returns the further plans that verify the calls of a ModelNew, for a case that has a plan.
  [[nodiscard]] std::variant<std::vector<CallCheck>, Outcome> CallChecks(const Task& task,
                                                                         const Dims& dims);

  // Returns the sizes of a plan for direct execution that this object has made.
  [[nodiscard]] const Dims& DimsOf(const ResolvedPlan& plan) const {
    return direct_cases_.at(plan.direct_case);
  }

  // Returns the kernels that a plan of this object launches, and the modules of its Triton kernels.
  [[nodiscard]] const CompiledCandidate& CodeOf(const ResolvedPlan& plan) const;

  // Returns the autotuning choices of a case that has a plan.
  [[nodiscard]] std::vector<Tuning> TuningsOf(const Task& task, const Dims& dims);
  // From now on, the case's plan has these configurations, none of which may be a skipped one.
  void Select(const Task& task, const Dims& dims, TunedConfigs configs);
  // Cases without a selection take these configurations where they have them. The first preference
  // for a kernel counts.
  void Prefer(std::span<const Tuning> tunings, const TunedConfigs& configs);
  [[nodiscard]] TunedConfigs PreferredConfigs(std::span<const Tuning> tunings) const;
  // Returns the configurations of the case's plan.
  [[nodiscard]] TunedConfigs SelectedConfigs(const Task& task, const Dims& dims);
  // From now on, all functions refer to recordings with this RecordRequest::first_config. Each
  // value has its own plans and selections.
  void SetFirstConfig(uint32_t index) { first_config_ = index; }

 private:
  struct Entry {
    RecordRequest request;
    const RecordedCase* recorded = nullptr;
    uint32_t code = 0;
    TunedConfigs selected;
    std::optional<std::variant<ResolvedPlan, Outcome>> plan;
  };

  [[nodiscard]] bool IsRecorded() const {
    return request_.compiled.form != CandidateForm::kPlan &&
           request_.compiled.direct_source.empty();
  }
  Result<Entry*> EntryOf(const Task& task, const Dims& dims);
  const RecordedCase& FindOrAsk(const RecordRequest& request);

  const EvaluateRequest& request_;
  const DeviceFacts& device_;
  const AskForRecording& ask_;
  std::map<std::string, Entry> by_request_;
  std::deque<RecordedCase> asked_;
  std::map<std::string, Dims> direct_cases_;
  std::vector<const CompiledCandidate*> codes_;
  std::map<std::string, std::string> preferred_;  // This maps a kernel to a configuration.
  uint32_t first_config_ = 0;
};

// Returns whether the written plan or a recording that came with the request calls PyTorch.
[[nodiscard]] bool ExpectsLibrarySteps(const EvaluateRequest& request);

}  // namespace warpsmith
