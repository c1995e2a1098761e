// Each allocation becomes a temp with its own guard pages. If that would take more than 64 buffers
// or waste much memory, allocations take turns in fewer temps, or share one with checked gaps. A
// pointer that a kernel stores in device memory then does not keep its allocation alive.
#include "evaluator/recorder/core/temp_layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include "common/model/tasks/plan.h"
#include "evaluator/recorder/core/buffer_references.h"

namespace warpsmith {
namespace {

constexpr uint64_t kAllocationAlignment = 256;  // cudaMalloc guarantees this alignment.
// A layout is affordable up to this size, or up to twice the bytes that are live at once.
constexpr uint64_t kAffordableTempBytes = 64 << 20;

struct TempLifetime {
  size_t buffer = 0;
  size_t first_step = 0;
  size_t last_step = 0;
  uint64_t bytes = 0;
  size_t slot = 0;
};

struct TempSlot {
  uint64_t bytes = 0;
  size_t largest_buffer = 0;
  size_t last_step = 0;
  bool is_reused = false;
};

// This says which allocations may take turns in a slot. One that is smaller than its slot keeps its
// alignment only if the sizes have the same remainder, and nothing guards the bytes before it.
enum class SlotReuse { kNone, kSameSize, kSameRemainder };

// Returns the temps that some step uses, in the order of their first use.
std::vector<TempLifetime> FindLifetimes(ResolvedPlan& plan) {
  constexpr size_t kUnused = std::numeric_limits<size_t>::max();
  std::vector<TempLifetime> temps;
  std::vector<size_t> position(plan.buffers.size(), kUnused);
  for (size_t i = 0; i < plan.launches.size(); ++i) {
    ResolvedLaunch& step = plan.launches[i];
    const auto use = [&](int32_t index, size_t until) {
      const auto buffer = static_cast<size_t>(index);
      if (plan.buffers[buffer].role != BufferRole::kTemp) return;
      if (position[buffer] == kUnused) {
        position[buffer] = temps.size();
        temps.push_back(
            {.buffer = buffer, .first_step = i, .bytes = BytesOf(plan.buffers[buffer])});
      }
      size_t& last = temps[position[buffer]].last_step;
      // The timed steps may run several times after one run of the setup steps.
      const bool is_kept = !step.setup && plan.launches[temps[position[buffer]].first_step].setup;
      last = std::max(last, is_kept ? plan.launches.size() : until);
    };
    ForEachBufferReference(step, [&](int32_t buffer, int64_t /*offset*/) { use(buffer, i); });
    if (step.kind != StepKind::kUpload) continue;
    for (const EmbeddedPointer& pointer : step.arguments[1].pointers)
      use(pointer.buffer, plan.launches.size());
    for (const EmbeddedTensorMap& map : step.arguments[1].tensor_maps)
      use(map.buffer, plan.launches.size());
  }
  return temps;
}

uint64_t PeakLiveBytes(const std::vector<TempLifetime>& temps) {
  std::map<size_t, uint64_t> freed_after;  // The keys are steps.
  uint64_t live = 0, peak = 0;
  for (const TempLifetime& temp : temps) {
    for (; !freed_after.empty() && freed_after.begin()->first < temp.first_step;
         freed_after.erase(freed_after.begin()))
      live -= freed_after.begin()->second;
    freed_after[temp.last_step] += temp.bytes;
    live += temp.bytes;
    peak = std::max(peak, live);
  }
  return peak;
}

// Returns the free slot whose size is nearest to the allocation's, or the number of slots.
size_t NearestFreeSlot(const std::vector<TempSlot>& slots, const TempLifetime& temp,
                       SlotReuse reuse) {
  size_t nearest = slots.size();
  uint64_t least = reuse == SlotReuse::kSameSize ? 1 : std::numeric_limits<uint64_t>::max();
  for (size_t i = 0; reuse != SlotReuse::kNone && i < slots.size(); ++i) {
    const auto [smaller, larger] = std::minmax(slots[i].bytes, temp.bytes);
    if (slots[i].last_step < temp.first_step && larger - smaller < least &&
        (larger - smaller) % kAllocationAlignment == 0) {
      nearest = i;
      least = larger - smaller;
    }
  }
  return nearest;
}

std::vector<TempSlot> AssignSlots(std::vector<TempLifetime>& temps, SlotReuse reuse) {
  std::vector<TempSlot> slots;
  for (TempLifetime& temp : temps) {
    temp.slot = NearestFreeSlot(slots, temp, reuse);
    const bool is_reused = temp.slot < slots.size();
    TempSlot& slot = is_reused ? slots[temp.slot] : slots.emplace_back();
    if (temp.bytes >= slot.bytes) slot = {.bytes = temp.bytes, .largest_buffer = temp.buffer};
    slot.last_step = temp.last_step;
    slot.is_reused = is_reused;
  }
  return slots;
}

uint64_t BytesOfSlots(const std::vector<TempSlot>& slots) {
  uint64_t bytes = 0;
  for (const TempSlot& slot : slots) bytes += slot.bytes;
  return bytes;
}

struct SlotEnd {
  size_t buffer = 0;
  uint64_t offset = 0;
};

// Appends the temps that hold the slots to `buffers`, and returns where each slot ends.
std::vector<SlotEnd> PlaceSlots(const std::vector<TempSlot>& slots, bool separate,
                                const ResolvedPlan& plan, std::vector<BufferSpec>& buffers) {
  BufferSpec shared{.name = "scratch memory", .role = BufferRole::kTemp, .dtype = Dtype::kFloat32};
  std::vector<SlotEnd> ends;
  uint64_t size = 0;
  for (const TempSlot& slot : slots) {
    const uint64_t end = size + slot.bytes;
    ends.push_back({buffers.size(), end});
    if (separate) {
      buffers.push_back(plan.buffers[slot.largest_buffer]);
      if (slot.is_reused) buffers.back().name = shared.name;
    } else {
      size = (end + (2 * kAllocationAlignment) - 1) / kAllocationAlignment * kAllocationAlignment;
      shared.gaps.insert(shared.gaps.end(), {end, size});
    }
  }
  shared.shape = {static_cast<int64_t>(size / sizeof(float))};
  if (size > 0) buffers.push_back(std::move(shared));
  return ends;
}

}  // namespace

std::optional<Outcome> LayOutTemps(uint64_t limit_bytes, ResolvedPlan& plan, size_t spare_buffers) {
  std::vector<TempLifetime> temps = FindLifetimes(plan);
  const uint64_t peak_bytes = PeakLiveBytes(temps);
  std::vector<BufferSpec> buffers;
  for (const BufferSpec& buffer : plan.buffers)
    if (buffer.role != BufferRole::kTemp) buffers.push_back(buffer);
  const size_t own = buffers.size();

  std::vector<TempSlot> slots = AssignSlots(temps, SlotReuse::kNone);
  const auto have_buffers = [&] {
    return own + slots.size() + spare_buffers <= kMaxRecordedBuffers;
  };
  const uint64_t affordable = std::min(limit_bytes, std::max(kAffordableTempBytes, 2 * peak_bytes));
  for (const SlotReuse reuse : {SlotReuse::kSameSize, SlotReuse::kSameRemainder})
    if (!have_buffers() || BytesOfSlots(slots) > affordable) slots = AssignSlots(temps, reuse);
  // The slots' fragmentation may take as much again.
  if (peak_bytes > limit_bytes || BytesOfSlots(slots) / 2 > limit_bytes)
    return ResourceError{fmt::format("allocations take {} bytes at once; this task allows {}",
                                     peak_bytes > limit_bytes ? peak_bytes : BytesOfSlots(slots),
                                     limit_bytes)};

  const std::vector<SlotEnd> ends = PlaceSlots(slots, have_buffers(), plan, buffers);
  std::vector<std::pair<int32_t, int64_t>> moved(plan.buffers.size());
  for (const TempLifetime& temp : temps)
    moved[temp.buffer] = {static_cast<int32_t>(ends[temp.slot].buffer),
                          static_cast<int64_t>(ends[temp.slot].offset - temp.bytes)};
  for (ResolvedLaunch& step : plan.launches)
    ForEachBufferReference(step, [&](int32_t& buffer, int64_t& offset) {
      if (static_cast<size_t>(buffer) < own) return;
      const auto [new_buffer, start] = moved[static_cast<size_t>(buffer)];
      buffer = new_buffer;
      offset += start;
    });
  plan.buffers = std::move(buffers);
  return std::nullopt;
}

}  // namespace warpsmith
