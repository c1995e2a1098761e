#include "worker/shell/gpu_faults.h"

#include "common/runtime/log.h"

namespace warpsmith {

// NVIDIA's Xid catalog prescribes a reset or a reboot for these, or counts them as uncorrectable
// ECC errors. Kernels cause 13, 31, 43 and 45, for which it prescribes at most a restart of the
// program. An endless kernel can cause 109, so that one counts only if the driver then asks for
// recovery with 154. The same holds for the NVLink errors 144 to 150, many of which are harmless.
const char* FatalXidMeaning(uint64_t xid) {
  switch (xid) {
    case 46: return "the GPU has stopped processing";
    case 48:
    case 94:
    case 95:
    case 140: return "an uncorrectable memory error";
    case 54: return "the auxiliary power is not connected";
    case 62: return "a microcontroller has halted";
    case 64: return "a row remap has failed";
    case 74:
    case 136:
    case 155: return "an NVLink error";
    case 79: return "the GPU has fallen off the bus";
    case 119:
    case 120: return "the GPU's system processor has failed";
    case 110:
    case 143:
    case 151:
    case 154:
    case 156:
    case 158: return "the GPU needs a reset";
    default: return nullptr;
  }
}

GpuFaults::GpuFaults(const std::vector<DeviceFacts>& devices) {
  for (const DeviceFacts& device : devices) {
    if (device.uuid.empty()) continue;
    nvml_ = LoadNvml().value_or(nullptr);
    Gpu gpu;
    if (nvml_ == nullptr || nvml_->ByUuid(device.uuid.c_str(), &gpu.handle) != kNvmlSuccess)
      continue;
    gpu.ecc_errors = EccErrorsOf(gpu);
    if (nvml_->CreateEventSet(&gpu.events) != kNvmlSuccess ||
        nvml_->RegisterEvents(gpu.handle, kNvmlXidEvent, gpu.events) != kNvmlSuccess)
      LogWarn("xids_not_watched", {{"gpu", device.uuid}});
    gpus_.emplace(device.uuid, std::move(gpu));
  }
}

GpuFaults::~GpuFaults() {
  for (const auto& [uuid, gpu] : gpus_)
    if (gpu.events != nullptr) nvml_->FreeEventSet(gpu.events);
}

std::optional<uint64_t> GpuFaults::EccErrorsOf(const Gpu& gpu) const {
  constexpr int kUncorrected = 1;
  constexpr int kSinceDriverLoad = 0;
  unsigned long long errors = 0;
  if (nvml_->EccErrors(gpu.handle, kUncorrected, kSinceDriverLoad, &errors) != kNvmlSuccess)
    return std::nullopt;
  return errors;
}

std::string GpuFaults::FindFault(const Gpu& gpu) const {
  NvmlEvent event{};
  while (gpu.events != nullptr && nvml_->WaitForEvent(gpu.events, &event, 0) == kNvmlSuccess)
    if (const char* meaning = FatalXidMeaning(event.data))
      return "Xid " + std::to_string(event.data) + ", " + meaning;
  if (gpu.ecc_errors && EccErrorsOf(gpu) > gpu.ecc_errors) return "an uncorrectable ECC error";
  unsigned corrected = 0;
  unsigned uncorrected = 0;
  unsigned pending = 0;
  unsigned failed = 0;
  if (nvml_->RemappedRows(gpu.handle, &corrected, &uncorrected, &pending, &failed) != kNvmlSuccess)
    return "";
  if (failed != 0) return "a row remap has failed";
  return pending != 0 ? "a row remap is pending until the GPU is reset" : "";
}

std::string GpuFaults::FaultOf(const std::string& uuid) {
  const std::scoped_lock lock(mutex_);
  const auto found = gpus_.find(uuid);
  if (found == gpus_.end()) return "";
  Gpu& gpu = found->second;
  if (gpu.fault.empty()) gpu.fault = FindFault(gpu);
  return gpu.fault;
}

void GpuFaults::Mask(Evaluation& evaluation) {
  const std::string fault = FaultOf(evaluation.device.uuid);
  if (fault.empty()) return;
  evaluation.outcome = Infrastructure{InfrastructureKind::kDeviceSick, fault};
}

}  // namespace warpsmith
