// A recorder's line must be rejected with a reason, or give a plan that stays inside its buffers.
#include <cstdint>
#include <string_view>
#include <utility>

#include "common/base/check.h"
#include "common/model/tasks/plan.h"
#include "common/suite/aten_operators.h"
#include "evaluator/recorder/core/buffer_references.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/core/recording_format.h"
#include "evaluator/recorder/core/resolve_recording.h"
#include "evaluator/recorder/core/temp_layout.h"
#include "tests/fuzz/target.h"
#include "tests/support/like_an_h200.h"

namespace warpsmith {
namespace {

constexpr uint64_t kVariableBytes = 64;

Task RecordedTask() {
  Task task;
  task.inputs = {{.name = "x", .shape = {"rows", "cols"}}};
  task.outputs = {{.name = "y", .shape = {"rows", "cols"}}, {.name = "z", .shape = {"rows"}}};
  return task;
}

CompiledCandidate CandidateOfForm(CandidateForm form) {
  using enum ParameterType;
  return {.kernels = {{.name = "scale", .parameters = {kPointer, kPointer, kInt64, kFloat32}},
                      {.name = "packed", .parameters = {kAggregate}, .parameter_bytes = {136}}},
          .form = form,
          .variables = {{.name = "table", .symbol = "table", .bytes = kVariableBytes}}};
}

void CheckTransferSide(const ResolvedLaunch& step, size_t side, uint64_t pitch,
                       const ResolvedPlan& plan) {
  const ResolvedArgument& start = step.arguments[side];
  const uint64_t size =
      start.buffer < 0 ? kVariableBytes : BytesOf(plan.buffers[static_cast<size_t>(start.buffer)]);
  const __uint128_t end = (static_cast<__uint128_t>(step.transfer.rows - 1) * pitch) +
                          step.transfer.bytes + static_cast<uint64_t>(start.offset);
  CHECK(end <= size, "a transfer stays inside its buffer");
}

void CheckRecordedStep(ResolvedLaunch& step, const ResolvedPlan& plan) {
  ForEachBufferReference(step, [&](int32_t buffer, int64_t offset) {
    CHECK(std::cmp_less(buffer, plan.buffers.size()), "a step names an existing buffer");
    CHECK(static_cast<uint64_t>(offset) <= BytesOf(plan.buffers[static_cast<size_t>(buffer)]),
          "a pointer lies in its buffer or at its end");
  });
  if (step.kind == StepKind::kOperatorCall) {
    CHECK(CheckOperatorCall(step.call) && CheckOperatorViews(step.call, plan.buffers),
          "an operator is allowed, stays inside its buffers, and writes to no input");
  } else if (step.kind == StepKind::kLaunch) {
    const uint64_t threads = uint64_t{step.block[0]} * step.block[1] * step.block[2];
    CHECK(threads > 0 && threads <= 1024, "a block has a valid size");
  } else {
    const int32_t to = step.arguments[0].buffer;
    CHECK(to < 0 || plan.buffers[static_cast<size_t>(to)].role != BufferRole::kInput,
          "a transfer writes to no input");
    CheckTransferSide(step, 0, step.transfer.destination_pitch, plan);
    if (step.kind == StepKind::kCopy) CheckTransferSide(step, 1, step.transfer.source_pitch, plan);
  }
}

void TryRecording(std::string_view line) {
  const auto recording = ParseRecording(line);
  if (!recording) {
    CHECK(!recording.error().message.empty(), "a rejection gives a reason");
    return;
  }
  static const Task kTask = RecordedTask();
  static const RecordRequest kRequest =
      MakeRecordRequest(kTask, {{"rows", 4}, {"cols", 8}}, LikeAnH200()).value();
  for (const CandidateForm form : {CandidateForm::kLauncher, CandidateForm::kModelNew}) {
    auto result = ResolveRecording(*recording, kRequest, CandidateOfForm(form), kTask);
    if (const auto* outcome = std::get_if<Outcome>(&result)) {
      CHECK(!std::holds_alternative<Infrastructure>(*outcome), "the candidate is at fault");
      continue;
    }
    auto& plan = std::get<ResolvedPlan>(result);
    CHECK(plan.buffers.size() <= kMaxRecordedBuffers && plan.launches.size() <= kMaxRecordedSteps,
          "the runners support the plan's size");
    uint64_t temp_bytes = 0;
    for (const BufferSpec& buffer : plan.buffers) {
      if (buffer.role == BufferRole::kTemp) temp_bytes += BytesOf(buffer);
      for (size_t i = 0; i < buffer.gaps.size(); i += 2)
        temp_bytes -= buffer.gaps[i + 1] - buffer.gaps[i];
    }
    CHECK(temp_bytes / 2 <= kRequest.temp_limit_bytes,
          "the slots take at most twice the task's limit");
    for (ResolvedLaunch& step : plan.launches) CheckRecordedStep(step, plan);
  }
}

}  // namespace
}  // namespace warpsmith

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  warpsmith::TryRecording({reinterpret_cast<const char*>(data), size});
  return 0;
}
