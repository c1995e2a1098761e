#include "evaluator/recorder/core/setup_steps.h"

#include <algorithm>
#include <vector>

#include "evaluator/recorder/core/buffer_references.h"

namespace warpsmith {

void HoistSetupSteps(ResolvedPlan& plan) {
  std::vector<bool> is_timed;
  is_timed.reserve(plan.buffers.size());
  for (const BufferSpec& buffer : plan.buffers)
    is_timed.push_back(buffer.role != BufferRole::kTemp && !buffer.weight);
  // Any kernel may read a device variable, so no step moves before a timed copy to one.
  bool has_timed_variable = false;
  for (ResolvedLaunch& step : plan.launches) {
    ForEachBufferReference(step, [&](int32_t buffer, int64_t /*offset*/) {
      if (is_timed[static_cast<size_t>(buffer)]) step.setup = false;
    });
    step.setup = step.setup && !has_timed_variable;
    if (step.setup) continue;
    has_timed_variable = has_timed_variable || !step.transfer.symbol.empty();
    ForEachBufferReference(step, [&](int32_t buffer, int64_t /*offset*/) {
      const auto index = static_cast<size_t>(buffer);
      is_timed[index] = !plan.buffers[index].weight;  // No step writes a weight's own buffer.
    });
  }
  std::ranges::stable_partition(plan.launches, &ResolvedLaunch::setup);
}

}  // namespace warpsmith
