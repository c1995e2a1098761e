#include "devices/cuda/nvml.h"

#include <dlfcn.h>

namespace warpsmith {
namespace {

Result<Nvml> Open() {
  void* library = dlopen("libnvidia-ml.so.1", RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr)
    return Fail(ErrorCode::kMissing,
                "no NVML: libnvidia-ml.so.1 comes with NVIDIA's driver; install that, or let this "
                "process see it");
  Nvml nvml;
  const auto bind = [&](const char* symbol, auto& call) {
    if (void* found = dlsym(library, symbol))
      call = reinterpret_cast<std::remove_reference_t<decltype(call)>>(found);
  };
#define WARPSMITH_NVML_BIND(name, symbol, parameters) bind(#symbol, nvml.name);
  WARPSMITH_NVML_CALLS(WARPSMITH_NVML_BIND)
#undef WARPSMITH_NVML_BIND
  if (const int code = nvml.Init(); code != kNvmlSuccess)
    return Fail(ErrorCode::kMissing, "NVML does not start (error " + std::to_string(code) +
                                         "): is the driver loaded, and /dev/nvidiactl there?");
  return nvml;
}

}  // namespace

Result<const Nvml*> LoadNvml() {
  static const Result<Nvml> nvml = Open();
  if (!nvml) return tl::unexpected<Error>(nvml.error());
  return &*nvml;
}

std::optional<NvmlFacts> ReadNvml(const std::string& pci_bus_id) {
  const auto loaded = LoadNvml();
  if (!loaded) return std::nullopt;
  const Nvml& nvml = **loaded;
  NvmlDevice device = nullptr;
  if (nvml.ByPciBusId(pci_bus_id.c_str(), &device) != kNvmlSuccess) return std::nullopt;
  NvmlFacts facts;
  char version[96] = {};
  if (nvml.DriverVersion(version, sizeof(version) - 1) == kNvmlSuccess)
    facts.driver_version = version;
  unsigned mhz = 0;
  if (nvml.MaxClock(device, kNvmlClockSm, &mhz) == kNvmlSuccess)
    facts.max_sm_clock_mhz = static_cast<int>(mhz);
  return facts;
}

std::optional<double> ReadEnergyJoules(const std::string& uuid) {
  const auto nvml = LoadNvml();
  NvmlDevice device = nullptr;
  unsigned long long millijoules = 0;
  if (!nvml || (*nvml)->ByUuid(uuid.c_str(), &device) != kNvmlSuccess ||
      (*nvml)->Energy(device, &millijoules) != kNvmlSuccess)
    return std::nullopt;
  return 1e-3 * static_cast<double>(millijoules);
}

}  // namespace warpsmith
