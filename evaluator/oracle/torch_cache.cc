#include "evaluator/oracle/torch_cache.h"

#include <exception>

#include "evaluator/oracle/torch_values.h"

namespace warpsmith {
namespace {

constexpr int64_t kTorchCacheShare = 32;

// Returns whether the cache held more than `limit` unused bytes, and has been emptied.
bool EmptyTorchCacheAbove(const DeviceFacts& device, int64_t limit) {
  if (device.kind != DeviceKind::kCuda) return false;
  try {
    c10::DeviceAllocator* allocator = c10::getDeviceAllocator(c10::kCUDA);
    if (!allocator->initialized()) return false;
    const auto stats = allocator->getDeviceStats(static_cast<c10::DeviceIndex>(device.index));
    constexpr auto kAll = static_cast<size_t>(c10::CachingAllocator::StatType::AGGREGATE);
    if (stats.reserved_bytes[kAll].current - stats.allocated_bytes[kAll].current <= limit)
      return false;
    allocator->emptyCache();
    return true;
  } catch (const std::exception&) {
    return false;  // The next operation on a lost device reports the error.
  }
}

}  // namespace

Result<OracleBuffer> AllocateBuffer(OracleDevice& device, uint64_t bytes, Access access,
                                    Placement placement) {
  Result<OracleBuffer> buffer = device.Allocate(bytes, access, placement);
  const bool full = !buffer && buffer.error().code == ErrorCode::kExhausted;
  if (!full || !EmptyTorchCacheAbove(device.facts(), 0)) return buffer;
  return device.Allocate(bytes, access, placement);
}

void TrimTorchCache(const DeviceFacts& device) {
  EmptyTorchCacheAbove(device, device.memory_bytes / kTorchCacheShare);
}

}  // namespace warpsmith
