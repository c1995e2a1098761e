// Places the allocations of a recording in the address space. A recorder and the reader of its
// recording compute the same addresses from the allocations' sizes. Pure.
//
// Each allocation starts a slot of more than twice its size, so that a pointer past its end belongs
// to no other allocation.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "schema/recording.h"

namespace warpsmith {

// Linux maps a program and its heap above this address, so no slot may reach it.
constexpr uint64_t kEndOfDeviceAddresses = 0x5500'0000'0000;

class AllocationAddresses {
 public:
  // The request's `scratch_stride` must not be 0.
  explicit AllocationAddresses(const RecordRequest& request)
      : stride_(request.scratch_stride), end_(request.scratch_address) {}
  AllocationAddresses(const RecordRequest& request, const Recording& recording)
      : AllocationAddresses(request) {
    for (const Allocation& allocation : recording.allocations) Add(allocation.bytes);
  }

  // Returns the address of the next allocation.
  uint64_t Add(uint64_t bytes) {
    const uint64_t unit =
        starts_.size() < kWideSlots ? stride_ : std::min(stride_, kNarrowSlotBytes);
    starts_.push_back(end_);
    end_ += ((2 * std::min(bytes, kLargestSlotBytes) / unit) + 1) * unit;
    return starts_.back();
  }

  // Returns the index of the allocation whose slot holds the address.
  [[nodiscard]] std::optional<size_t> SlotOf(uint64_t address) const {
    const auto next = std::ranges::upper_bound(starts_, address);
    if (next == starts_.begin() || address >= end_) return std::nullopt;
    return static_cast<size_t>(next - starts_.begin()) - 1;
  }

  [[nodiscard]] uint64_t start(size_t index) const { return starts_[index]; }
  [[nodiscard]] uint64_t end() const { return end_; }

 private:
  // The address space has room for only this many slots of `scratch_stride` bytes.
  static constexpr size_t kWideSlots = 4096;
  static constexpr uint64_t kNarrowSlotBytes = uint64_t{1} << 27;
  // No case allows a larger allocation. The bound keeps untrusted sizes from wrapping the sum.
  static constexpr uint64_t kLargestSlotBytes = uint64_t{1} << 42;

  uint64_t stride_;
  uint64_t end_;
  std::vector<uint64_t> starts_;
};

}  // namespace warpsmith
