#include "devices/cuda/imported_memory.h"

#include <algorithm>

namespace warpsmith {

CudaResult<CUdeviceptr> ImportedMemory::Map(const BufferHandle& handle, int fd) {
  for (const Entry& entry : entries_)
    if (handle.memory != 0 && entry.memory == handle.memory && entry.access == handle.access &&
        entry.mapping.bytes() == handle.mapping_bytes)
      return entry.mapping.address();
  CUmemGenericAllocationHandle imported = 0;
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the driver takes the descriptor as a pointer.
  void* const shared = reinterpret_cast<void*>(static_cast<uintptr_t>(fd));
  CUDA_TRY(driver_.cuMemImportFromShareableHandle(&imported, shared,
                                                  CU_MEM_HANDLE_TYPE_POSIX_FILE_DESCRIPTOR),
           "importing a buffer");
  const auto mapping = GuardedMapping::Map(driver_, device_, imported, handle.mapping_bytes,
                                           handle.access == Access::kReadWrite);
  CUDA_RETURN_IF_FAILED(mapping);
  entries_.push_back({handle.memory, handle.access, *mapping});
  return mapping->address();
}

void ImportedMemory::KeepOnly(std::span<const uint64_t> memory) {
  const auto dropped = std::ranges::partition(
      entries_, [&](const Entry& entry) { return std::ranges::count(memory, entry.memory) > 0; });
  for (Entry& entry : dropped) entry.mapping.Unmap(driver_);
  entries_.erase(dropped.begin(), dropped.end());
}

}  // namespace warpsmith
