#include "worker/clockd/gpus.h"

#include <algorithm>
#include <utility>

namespace warpsmith {
namespace {

constexpr unsigned long long kGpuIdle = 1;
// What keeps a clock down, by the bits of nvmlClocksEventReasons. Those that only say what somebody
// has set are left out.
constexpr std::pair<unsigned long long, const char*> kSlowedBy[] = {
    {0x4, "sw_power_cap"},           {0x8, "hw_slowdown"},          {0x10, "sync_boost"},
    {0x20, "sw_thermal_slowdown"},   {0x40, "hw_thermal_slowdown"}, {0x80, "hw_power_brake"},
    {0x100, "display_clock_setting"}};

Status Check(int code, const std::string& doing) {
  const auto fail = [&](ErrorCode kind, const std::string& why) {
    return Fail(kind, doing + ": " + why + " (NVML error " + std::to_string(code) + ")");
  };
  switch (code) {
    case 0: return {};
    case 2: return fail(ErrorCode::kInvalidInput, "not possible on this GPU");
    case 3: return fail(ErrorCode::kInvalidInput, "this GPU does not support it");
    case 4:
      return fail(ErrorCode::kInvalidInput,
                  "clockd has no permission: start it with the capability CAP_SYS_ADMIN");
    case 6: return fail(ErrorCode::kNotFound, "there is no such GPU here");
    case 1:
    case 9:
    case 999:
      return fail(ErrorCode::kUnavailable,
                  "NVML is no longer usable in this process: restart it, or its container");
    default: return fail(ErrorCode::kInternal, "it failed");
  }
}

// A list that NVML fills: asked for its length first.
template <typename Call>
Result<std::vector<uint32_t>> ReadList(const std::string& doing, const Call& call) {
  constexpr int kInsufficientSize = 7;
  unsigned count = 0;
  const int code = call(&count, nullptr);
  if (code != kInsufficientSize) RETURN_IF_ERROR(Check(code, doing));
  std::vector<uint32_t> values(count);
  if (count > 0) RETURN_IF_ERROR(Check(call(&count, values.data()), doing));
  values.resize(std::min<size_t>(count, values.size()));
  return values;
}

}  // namespace

Result<std::vector<std::string>> Gpus::List() const {
  unsigned count = 0;
  RETURN_IF_ERROR(Check(nvml_.Count(&count), "counting GPUs"));
  std::vector<std::string> uuids;
  for (unsigned i = 0; i < count; ++i) {
    NvmlDevice device = nullptr;
    char uuid[96] = {};
    // One that is lost does not hide the others.
    if (nvml_.ByIndex(i, &device) == 0 && nvml_.Uuid(device, uuid, sizeof uuid - 1) == 0)
      uuids.emplace_back(uuid);
  }
  return uuids;
}

Result<std::string> Gpus::Find(const std::string& name) const {
  NvmlDevice device = nullptr;
  const bool by_uuid = name.starts_with("GPU-");
  const std::string doing = "finding GPU '" + name.substr(0, 64) + "'";
  const int code =
      by_uuid ? nvml_.ByUuid(name.c_str(), &device) : nvml_.ByPciBusId(name.c_str(), &device);
  RETURN_IF_ERROR(Check(code, doing));
  char uuid[96] = {};
  RETURN_IF_ERROR(Check(nvml_.Uuid(device, uuid, sizeof uuid - 1), doing));
  return std::string(uuid);
}

Result<NvmlDevice> Gpus::Open(const std::string& uuid) const {
  NvmlDevice device = nullptr;
  RETURN_IF_ERROR(Check(nvml_.ByUuid(uuid.c_str(), &device), "finding " + uuid));
  return device;
}

Result<std::vector<uint32_t>> Gpus::SupportedClocks(const std::string& uuid) const {
  ASSIGN_OR_RETURN(NvmlDevice device, Open(uuid));
  const std::string doing = "reading the clocks of " + uuid;
  ASSIGN_OR_RETURN(const auto memory, ReadList(doing, [&](unsigned* count, unsigned* values) {
                     return nvml_.MemoryClocks(device, count, values);
                   }));
  if (memory.empty()) return std::vector<uint32_t>();
  const unsigned fastest = *std::max_element(memory.begin(), memory.end());
  return ReadList(doing, [&](unsigned* count, unsigned* values) {
    return nvml_.SmClocks(device, fastest, count, values);
  });
}

Result<Gpus::Seen> Gpus::Look(const std::string& uuid) const {
  ASSIGN_OR_RETURN(NvmlDevice device, Open(uuid));
  Seen seen{.state = {.uuid = uuid}};
  GpuState& state = seen.state;
  unsigned mhz = 0;
  const Status clock = Check(nvml_.Clock(device, kNvmlClockSm, &mhz), "reading the clock");
  if (!clock && clock.error().code == ErrorCode::kUnavailable)
    return tl::unexpected<Error>(clock.error());
  if (clock) state.sm_clock_mhz = mhz;
  // The rest is for people: what a GPU does not tell stays unknown.
  NvmlPciInfo pci{};
  if (nvml_.PciInfo(device, &pci) == 0) state.pci_bus_id = pci.bus_id;
  unsigned long long reasons = 0, errors = 0;
  if (nvml_.ClockReasons(device, &reasons) == 0) {
    seen.idle = (reasons & kGpuIdle) != 0;
    for (const auto& [bit, word] : kSlowedBy)
      if (reasons & bit) state.slowed_by.emplace_back(word);
  }
  unsigned degrees = 0, milliwatts = 0;
  if (nvml_.Temperature(device, 0, &degrees) == 0)
    state.temperature_c = static_cast<int32_t>(degrees);
  if (nvml_.Power(device, &milliwatts) == 0) state.power_w = milliwatts / 1e3;
  if (nvml_.EccErrors(device, 1, 0, &errors) == 0) state.ecc_errors = errors;
  return seen;
}

Status Gpus::Lock(const std::string& uuid, uint32_t mhz) {
  ASSIGN_OR_RETURN(NvmlDevice device, Open(uuid));
  return Check(nvml_.LockClocks(device, mhz, mhz),
               "locking the clock of " + uuid + " at " + std::to_string(mhz) + " MHz");
}

Status Gpus::Reset(const std::string& uuid) {
  ASSIGN_OR_RETURN(NvmlDevice device, Open(uuid));
  return Check(nvml_.ResetClocks(device), "resetting the clock of " + uuid);
}

}  // namespace warpsmith
