// Translates the addresses in a recording into buffers and offsets. Pure.
//
// Buffer indices count the task's inputs, its outputs, and then the recording's allocations.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "evaluator/recorder/core/allocation_addresses.h"
#include "schema/recording.h"

namespace warpsmith {

// The stand-in for cuTensorMapEncodeTiled writes this marker and then the map's index.
constexpr uint64_t kRecordedTensorMapMarker = 0x70614d726f736e54;
constexpr size_t kRecordedTensorMapBytes = 128;

struct BufferOffset {
  int32_t buffer = -1;
  int64_t offset = 0;
  uint64_t bytes_left = 0;  // This is the distance to the buffer's end.
};

class AddressMap {
 public:
  // Both arguments must outlive the map.
  AddressMap(const RecordRequest& request, const Recording& recording)
      : request_(request), recording_(recording), allocations_(request, recording) {}

  // Returns nothing unless the address lies in a buffer or one past its end.
  [[nodiscard]] std::optional<BufferOffset> Find(uint64_t address) const;

  // Like Find, but the error explains what else the address is.
  [[nodiscard]] Result<BufferOffset> Require(uint64_t address) const;

  // Turns the bytes of a struct or an upload into an argument. Each 8-byte-aligned device address
  // and tensor map is listed for relocation and replaced by zeros.
  [[nodiscard]] Result<ResolvedArgument> Relocatable(std::string bytes) const;

 private:
  // Returns the buffer whose slot holds the address, with an offset that may be out of bounds.
  std::optional<BufferOffset> InSlot(uint64_t address) const;
  // Like InSlot, but an address just before a buffer belongs to that buffer.
  std::optional<BufferOffset> Nearest(uint64_t address) const;
  uint64_t BytesOfBuffer(int32_t buffer) const;
  Result<EmbeddedTensorMap> TensorMapAt(uint64_t index) const;

  const RecordRequest& request_;
  const Recording& recording_;
  const AllocationAddresses allocations_;
};

}  // namespace warpsmith
