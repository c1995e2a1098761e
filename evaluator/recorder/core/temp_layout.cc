#include "evaluator/recorder/core/temp_layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "common/model/plan.h"
#include "evaluator/recorder/core/buffer_references.h"

namespace warpsmith {
namespace {

constexpr uint64_t kAllocationAlignment = 256;  // cudaMalloc guarantees this alignment.
// Separate temps are affordable up to this size, or up to twice the size of the shared temp.
constexpr uint64_t kAffordableTempBytes = 64 << 20;

struct TempLifetime {
  size_t buffer = 0;
  size_t first_step = 0;
  size_t last_step = 0;
  uint64_t bytes = 0;
  uint64_t offset = 0;  // This is its position in the shared temp.
};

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
      last = std::max(last, until);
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

uint64_t AlignedEnd(const TempLifetime& temp) {
  return temp.offset +
         ((temp.bytes + kAllocationAlignment - 1) / kAllocationAlignment * kAllocationAlignment);
}

// Gives each temp the lowest free offset, and returns the size of the shared temp.
uint64_t AssignOffsets(std::vector<TempLifetime>& temps) {
  std::vector<const TempLifetime*> live;  // They are sorted by offset.
  uint64_t size = 0;
  for (TempLifetime& temp : temps) {
    std::erase_if(live, [&](const auto* other) { return other->last_step < temp.first_step; });
    auto next = live.begin();
    for (; next != live.end() && AlignedEnd(temp) > (*next)->offset; ++next)
      temp.offset = AlignedEnd(**next);
    live.insert(next, &temp);
    size = std::max(size, AlignedEnd(temp));
  }
  return size;
}

}  // namespace

std::optional<Outcome> LayOutTemps(uint64_t limit_bytes, ResolvedPlan& plan, size_t spare_buffers) {
  std::vector<TempLifetime> temps = FindLifetimes(plan);
  const uint64_t shared_bytes = AssignOffsets(temps);
  uint64_t separate_bytes = 0;
  for (const TempLifetime& temp : temps) separate_bytes += temp.bytes;

  std::vector<BufferSpec> buffers;
  for (const BufferSpec& buffer : plan.buffers)
    if (buffer.role != BufferRole::kTemp) buffers.push_back(buffer);
  const size_t own = buffers.size();
  const bool separate =
      temps.empty() ||
      (own + temps.size() + spare_buffers <= kMaxRecordedBuffers &&
       separate_bytes <= std::min(limit_bytes, std::max(kAffordableTempBytes, 2 * shared_bytes)));
  if (!separate && shared_bytes > limit_bytes)
    return ResourceError{fmt::format("allocations take {} bytes at once; this task allows {}",
                                     shared_bytes, limit_bytes)};

  if (!separate)
    buffers.push_back({.name = "scratch memory",
                       .role = BufferRole::kTemp,
                       .dtype = Dtype::kFloat32,
                       .shape = {static_cast<int64_t>(shared_bytes / sizeof(float))}});
  std::vector<std::pair<int32_t, int64_t>> moved(plan.buffers.size());
  for (const TempLifetime& temp : temps) {
    if (separate) buffers.push_back(plan.buffers[temp.buffer]);
    moved[temp.buffer] = {static_cast<int32_t>(buffers.size() - 1),
                          separate ? 0 : static_cast<int64_t>(temp.offset)};
  }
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
