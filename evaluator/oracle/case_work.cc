#include "evaluator/oracle/case_work.h"

#include <initializer_list>
#include <string>
#include <utility>

#include "common/suite/expression.h"
#include "common/suite/task_shapes.h"

namespace warpsmith {

Result<WorkAmount> WorkOf(const Task& task, const Case& judged, const ResolvedPlan& plan) {
  WorkAmount amount;
  for (const BufferSpec& buffer : plan.buffers) {
    if (IsUpdatedInPlace(task, buffer.name)) continue;
    if (buffer.role == BufferRole::kInput)
      amount.read_bytes += static_cast<double>(DataBytesOf(buffer));
    if (buffer.role == BufferRole::kOutput)
      amount.write_bytes += static_cast<double>(BytesOf(buffer));
  }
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
