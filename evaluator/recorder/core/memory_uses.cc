#include "evaluator/recorder/core/memory_uses.h"

#include <algorithm>
#include <utility>

#include "common/model/tasks/plan.h"
#include "common/suite/aten_operators.h"
#include "evaluator/recorder/core/buffer_references.h"

namespace warpsmith {
namespace {

using UseExtent = MemoryUse::Extent;

// Returns whether the view's elements fill one range. A broadcast dimension adds no element.
bool FillsItsSpan(const BufferView& view) {
  std::vector<std::pair<int64_t, int64_t>> axes;
  for (size_t i = 0; i < view.shape.size(); ++i)
    if (view.shape[i] > 1 && view.strides[i] != 0)
      axes.emplace_back(view.strides[i], view.shape[i]);
  std::ranges::sort(axes);
  int64_t expected = 1;
  for (const auto& [stride, size] : axes) {
    if (stride != expected) return false;
    expected *= size;
  }
  return true;
}

class UseList {
 public:
  explicit UseList(std::span<const BufferSpec> buffers) : buffers_(buffers) {}

  void AddView(const BufferView& view, bool writes) {
    if (view.buffer >= 0)
      Add(view.buffer, view.offset, SpanBytesOf(view), FillsItsSpan(view), writes);
  }

  void AddRows(const ResolvedArgument& start, const Transfer& transfer, uint64_t pitch,
               bool writes) {
    if (start.buffer >= 0)
      Add(start.buffer, start.offset, ((transfer.rows - 1) * pitch) + transfer.bytes,
          pitch == transfer.bytes, writes);
  }

  void AddPointer(int32_t buffer) {
    if (std::ranges::count(uses_, buffer, &MemoryUse::buffer) > 0) return;
    uses_.push_back(UseOfWholeBuffer(buffer, false, buffers_));
    uses_.back().extent = UseExtent::kUnknown;
  }

  std::vector<MemoryUse> Take() { return std::move(uses_); }

 private:
  void Add(int32_t buffer, int64_t offset, uint64_t bytes, bool dense, bool writes) {
    if (bytes == 0) return;
    MemoryUse& use = uses_.emplace_back(UseOfWholeBuffer(buffer, writes, buffers_));
    if (dense && bytes == use.end) return;
    use.begin = static_cast<uint64_t>(offset);
    use.end = use.begin + bytes;
    use.extent = dense ? UseExtent::kRange : UseExtent::kStrided;
  }

  std::span<const BufferSpec> buffers_;
  std::vector<MemoryUse> uses_;
};

// Returns whether `one` certainly includes a byte of `other`.
bool CoversAByteOf(const MemoryUse& one, const MemoryUse& other) {
  if (one.extent == UseExtent::kWholeBuffer) return true;
  if (one.extent == UseExtent::kUnknown || other.extent == UseExtent::kUnknown) return false;
  if (one.extent == UseExtent::kStrided) return one.begin == other.begin;
  return one.begin <= other.begin && other.begin < one.end;
}

}  // namespace

MemoryUse UseOfWholeBuffer(int32_t buffer, bool writes, std::span<const BufferSpec> buffers) {
  return {.buffer = buffer,
          .end = BytesOf(buffers[static_cast<size_t>(buffer)]),
          .extent = UseExtent::kWholeBuffer,
          .writes = writes};
}

std::vector<MemoryUse> MemoryUsesOf(ResolvedLaunch step, std::span<const BufferSpec> buffers) {
  UseList uses(buffers);
  if (step.kind == StepKind::kLaunch) {
    ForEachBufferReference(step,
                           [&](int32_t buffer, int64_t /*offset*/) { uses.AddPointer(buffer); });
  } else if (step.kind == StepKind::kOperatorCall) {
    for (const BufferView& view : step.call.results) uses.AddView(view, true);
    for (const OperatorArgument& argument : step.call.arguments)
      for (const BufferView& view : argument.tensors) uses.AddView(view, false);
  } else {
    uses.AddRows(step.arguments[0], step.transfer, step.transfer.destination_pitch, true);
    uses.AddRows(step.arguments[1], step.transfer, step.transfer.source_pitch, false);
  }
  return uses.Take();
}

Conflict ConflictOf(const MemoryUse& one, const MemoryUse& other) {
  if (one.buffer != other.buffer ||
      std::max(one.begin, other.begin) >= std::min(one.end, other.end))
    return Conflict::kNone;
  if (one.writes || other.writes)
    return CoversAByteOf(one, other) || CoversAByteOf(other, one) ? Conflict::kCertain
                                                                  : Conflict::kPossible;
  return one.extent == UseExtent::kUnknown || other.extent == UseExtent::kUnknown
             ? Conflict::kPossible
             : Conflict::kNone;
}

}  // namespace warpsmith
