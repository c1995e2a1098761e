// Finds the faults after which a GPU's results cannot be trusted: an Xid that needs a reset, an
// uncorrectable ECC error, and a row remap that is pending or has failed. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "devices/cuda/nvml.h"
#include "schema/outcome.h"

namespace warpsmith {

// Returns what an Xid means if it makes the GPU unusable, and null for any other.
[[nodiscard]] const char* FatalXidMeaning(uint64_t xid);

class GpuFaults {
 public:
  // Without NVML, or for devices that are no GPUs, it finds no fault.
  explicit GpuFaults(const std::vector<DeviceFacts>& devices);
  ~GpuFaults();
  GpuFaults(const GpuFaults&) = delete;
  GpuFaults& operator=(const GpuFaults&) = delete;

  // Asks NVML, and returns the GPU's first fault or an empty string. A fault stays until the worker
  // restarts, which a reset of the GPU needs anyway.
  [[nodiscard]] std::string FaultOf(const std::string& uuid);

  // Replaces the outcome of an evaluation that has just ended on a faulty GPU. It asks NVML itself,
  // so no result that follows a fault gets through between two polls.
  void Mask(Evaluation& evaluation);

 private:
  struct Gpu {
    NvmlDevice handle = nullptr;
    NvmlEventSet events = nullptr;
    std::optional<uint64_t> ecc_errors;  // at the start
    std::string fault;
  };

  [[nodiscard]] std::optional<uint64_t> EccErrorsOf(const Gpu& gpu) const;
  [[nodiscard]] std::string FindFault(const Gpu& gpu) const;

  const Nvml* nvml_ = nullptr;
  std::mutex mutex_;
  std::map<std::string, Gpu> gpus_;  // by UUID
};

}  // namespace warpsmith
