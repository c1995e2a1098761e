// The runner's mappings of the oracle's allocations. Importing and unmapping are system calls that
// would otherwise recur for every buffer of every case, so a mapping outlives the loaded module.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "devices/cuda/cuda_context.h"
#include "schema/child.h"

namespace warpsmith {

// The caller must wait for all work that uses a mapping before it is unmapped.
class ImportedMemory {
 public:
  ImportedMemory(const Driver& driver, CUdevice device) : driver_(driver), device_(device) {}
  ~ImportedMemory() { KeepOnly({}); }
  ImportedMemory(const ImportedMemory&) = delete;
  ImportedMemory& operator=(const ImportedMemory&) = delete;

  // Returns the start of the handle's mapping, and imports `fd` only if there is none yet.
  CudaResult<CUdeviceptr> Map(const BufferHandle& handle, int fd);
  // Unmaps every allocation that is not listed, so that the oracle's release frees its memory.
  void KeepOnly(std::span<const uint64_t> memory);

 private:
  struct Entry {
    uint64_t memory = 0;
    Access access = Access::kReadOnly;
    GuardedMapping mapping;
  };

  const Driver& driver_;
  const CUdevice device_;
  std::vector<Entry> entries_;
};

}  // namespace warpsmith
