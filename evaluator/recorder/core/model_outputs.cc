#include "evaluator/recorder/core/model_outputs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <numeric>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/model/tasks/plan.h"
#include "evaluator/recorder/core/buffer_references.h"

namespace warpsmith {
namespace {

std::vector<int64_t> RowMajorStrides(const std::vector<int64_t>& shape) {
  std::vector<int64_t> strides(shape.size(), 1);
  for (size_t d = shape.size(); d-- > 1;) strides[d - 1] = strides[d] * shape[d];
  return strides;
}

bool IsRowMajor(const BufferView& view) {
  const std::vector<int64_t> strides = RowMajorStrides(view.shape);
  for (size_t d = 0; d < strides.size(); ++d)
    if (view.shape[d] > 1 && view.strides[d] != strides[d]) return false;
  return true;
}

ResolvedLaunch ByteCopy(int32_t to, int32_t from, int64_t from_offset, uint64_t bytes) {
  return {.arguments = {{.buffer = to}, {.buffer = from, .offset = from_offset}},
          .kind = StepKind::kCopy,
          .transfer = {.bytes = bytes, .destination_pitch = bytes, .source_pitch = bytes}};
}

ResolvedLaunch StridedCopy(int32_t to, const BufferView& from) {
  const BufferView target{.buffer = to,
                          .dtype = from.dtype,
                          .shape = from.shape,
                          .strides = RowMajorStrides(from.shape)};
  return {.kind = StepKind::kOperatorCall,
          .call = {.name = "copy_",
                   .arguments = {{.kind = OperatorArgumentKind::kTensor, .tensors = {target}},
                                 {.kind = OperatorArgumentKind::kTensor, .tensors = {from}}},
                   .results = {target}}};
}

Status CheckResult(const BufferView& result, const BufferSpec& output) {
  if (result.dtype != output.dtype)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("forward returns {} for output {}, but the reference returns {}",
                            ToString(result.dtype), output.name, ToString(output.dtype)));
  if (result.shape != output.shape)
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("forward returns shape [{}] for output {}, but the reference returns [{}]",
                    fmt::join(result.shape, ", "), output.name, fmt::join(output.shape, ", ")));
  return {};
}

class OutputBinder {
 public:
  explicit OutputBinder(ResolvedPlan& plan) : plan_(plan), replacement_(plan.buffers.size()) {
    std::iota(replacement_.begin(), replacement_.end(), 0);
    for (ResolvedLaunch& step : plan.launches) {
      ForEachBufferReference(step, [&](int32_t buffer, int64_t /*offset*/) {
        used_.insert(buffer);
        if (step.kind == StepKind::kLaunch) launched_.insert(buffer);
        if (step.setup) set_up_.insert(buffer);
      });
      if (step.kind == StepKind::kOperatorCall)
        for (const BufferView& result : step.call.results) written_.insert(result.buffer);
      else if (step.kind != StepKind::kLaunch)
        written_.insert(step.arguments[0].buffer);
    }
  }

  void Bind(const BufferView& result, int32_t output) {
    const uint64_t bytes = BytesOf(Spec(output));
    if (bytes == 0) return;
    const bool row_major = IsRowMajor(result);
    const bool whole = row_major && result.offset == 0 && BytesOf(Spec(result.buffer)) == bytes;
    if (whole && result.buffer == output) return;
    const bool movable = Spec(result.buffer).role != BufferRole::kOutput &&
                         Replacement(result.buffer) == result.buffer;
    if (whole && movable && !used_.contains(output)) return Replace(result.buffer, output);
    // A kernel's writes are unknown, so it may have written to an input that is returned.
    if (launched_.contains(result.buffer)) written_.insert(result.buffer);
    last_.emplace_back(output, result);
  }

  void Finish() {
    for (const int32_t buffer : written_) {
      if (buffer < 0 || Spec(buffer).role != BufferRole::kInput || Replacement(buffer) != buffer)
        continue;
      const auto bytes = static_cast<int64_t>(BytesOf(Spec(buffer)));
      plan_.buffers.push_back({.name = "copy of " + Spec(buffer).name,
                               .role = BufferRole::kTemp,
                               .dtype = Dtype::kUint8,
                               .shape = {bytes}});
      Replace(buffer, static_cast<int32_t>(plan_.buffers.size() - 1));
    }
    for (ResolvedLaunch& step : plan_.launches)
      ForEachBufferReference(
          step, [&](int32_t& buffer, int64_t /*offset*/) { buffer = Replacement(buffer); });
    plan_.launches.insert(plan_.launches.begin(), first_.begin(), first_.end());
    for (auto& [output, result] : last_) {
      result.buffer = Replacement(result.buffer);
      plan_.launches.push_back(
          IsRowMajor(result) ? ByteCopy(output, result.buffer, result.offset, BytesOf(Spec(output)))
                             : StridedCopy(output, result));
    }
  }

 private:
  const BufferSpec& Spec(int32_t buffer) const {
    return plan_.buffers[static_cast<size_t>(buffer)];
  }
  int32_t Replacement(int32_t buffer) const { return replacement_[static_cast<size_t>(buffer)]; }

  void Replace(int32_t buffer, int32_t by) {
    replacement_[static_cast<size_t>(buffer)] = by;
    if (Spec(buffer).role != BufferRole::kInput || BytesOf(Spec(buffer)) == 0) return;
    first_.push_back(ByteCopy(by, buffer, 0, BytesOf(Spec(buffer))));
    first_.back().setup = set_up_.contains(buffer);
  }

  ResolvedPlan& plan_;
  std::vector<int32_t> replacement_;
  std::set<int32_t> used_, launched_, written_, set_up_;
  std::vector<ResolvedLaunch> first_;                 // These steps copy inputs.
  std::vector<std::pair<int32_t, BufferView>> last_;  // These results are copied to outputs.
};

}  // namespace

Status BindModelOutputs(std::span<const BufferView> results, ResolvedPlan& plan) {
  const auto count = [&](BufferRole role) {
    return static_cast<size_t>(std::ranges::count(plan.buffers, role, &BufferSpec::role));
  };
  const size_t inputs = count(BufferRole::kInput);
  if (results.size() != count(BufferRole::kOutput))
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("forward returns {} tensors, but the reference returns {}",
                            results.size(), count(BufferRole::kOutput)));
  OutputBinder binder(plan);
  for (size_t i = 0; i < results.size(); ++i) {
    RETURN_IF_ERROR(CheckResult(results[i], plan.buffers[inputs + i]));
    binder.Bind(results[i], static_cast<int32_t>(inputs + i));
  }
  binder.Finish();
  return {};
}

}  // namespace warpsmith
