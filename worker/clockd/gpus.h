// The host's GPUs as clockd and workers need them, by NVML. A GPU is named by its UUID, which stays
// when others come, go or are hidden. One thread.
//
// Errors: kNotFound, no such GPU; kInvalidInput, refused, and nothing has changed; kUnavailable,
// NVML works no more in this process, which must start again; kInternal, anything else.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "devices/cuda/nvml.h"
#include "schema/device.h"

namespace warpsmith {

class Gpus {
 public:
  explicit Gpus(const Nvml& nvml) : nvml_(nvml) {}

  Result<std::vector<std::string>> List() const;
  // The UUID of a GPU that is named by it, or by its PCI bus id.
  Result<std::string> Find(const std::string& name) const;
  // What its SM clock can be locked at, in MHz; none where NVML does not tell.
  Result<std::vector<uint32_t>> SupportedClocks(const std::string& uuid) const;
  // Everything but what only clockd knows: `locked_mhz`, `hold`.
  struct Seen {
    GpuState state;
    bool idle = false;
  };
  Result<Seen> Look(const std::string& uuid) const;

  Status Lock(const std::string& uuid, uint32_t mhz);
  Status Reset(const std::string& uuid);

 private:
  Result<NvmlDevice> Open(const std::string& uuid) const;

  const Nvml& nvml_;
};

}  // namespace warpsmith
