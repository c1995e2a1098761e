#include "evaluator/oracle/case_work.h"

#include <initializer_list>
#include <span>
#include <string>
#include <utility>

#include "common/suite/expression.h"
#include "common/suite/task_shapes.h"
#include "evaluator/recorder/core/buffer_references.h"

namespace warpsmith {
namespace {

bool SetupReadsWeights(const ResolvedPlan& plan) {
  bool reads = false;
  for (ResolvedLaunch step : std::span(plan.launches).first(SetupSteps(plan)))
    ForEachBufferReference(step, [&](int32_t buffer, int64_t /*offset*/) {
      reads = reads || plan.buffers[static_cast<size_t>(buffer)].weight;
    });
  return reads;
}

}  // namespace

Result<WorkAmount> WorkOf(const Task& task, const Case& judged, const ResolvedPlan& plan) {
  // Setup steps can fold weights, and the timed steps then read and compute less than the task.
  const bool may_fold = SetupReadsWeights(plan);
  WorkAmount amount;
  for (const BufferSpec& buffer : plan.buffers) {
    if (IsUpdatedInPlace(task, buffer.name) || (may_fold && buffer.weight)) continue;
    if (buffer.role == BufferRole::kInput)
      amount.read_bytes += static_cast<double>(DataBytesOf(buffer));
    if (buffer.role == BufferRole::kOutput)
      amount.write_bytes += static_cast<double>(BytesOf(buffer));
  }
  if (may_fold) return amount;
  const std::initializer_list<std::pair<const std::string*, double*>> fields = {
      {&task.work.read_bytes, &amount.read_bytes},
      {&task.work.write_bytes, &amount.write_bytes},
      {&task.work.flops, &amount.flops}};
  for (const auto& [text, value] : fields) {
    if (text->empty()) continue;
    ASSIGN_OR_RETURN(const int64_t number, EvaluateExpression(*text, judged.dims));
    *value = static_cast<double>(number);
  }
  return amount;
}

}  // namespace warpsmith
