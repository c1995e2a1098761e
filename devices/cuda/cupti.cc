#include "devices/cuda/cupti.h"

#include <dlfcn.h>
#include <fmt/format.h>

#include <filesystem>

#include "common/runtime/install.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr const char* kLibrary = "libcupti.so.13";
// CUPTI looks for these on the loader's path only, so they are opened before they are needed.
constexpr const char* kHelpers[] = {"libnvperf_host.so", "libnvperf_target.so"};

void* OpenIn(const fs::path& folder) {
  const auto path = [&](const char* name) {
    return folder.empty() ? std::string(name) : (folder / name).string();
  };
  for (const char* helper : kHelpers)  // some toolkits keep them elsewhere
    if (dlopen(path(helper).c_str(), RTLD_NOW | RTLD_GLOBAL) == nullptr)
      dlopen(helper, RTLD_NOW | RTLD_GLOBAL);
  return dlopen(path(kLibrary).c_str(), RTLD_NOW | RTLD_LOCAL);
}

Result<Cupti> OpenCupti() {
  const fs::path root = CudaRoot();
  void* library = nullptr;
  for (const char* folder : {"lib", "lib64", "extras/CUPTI/lib64"}) {
    std::error_code ignored;  // a folder that cannot be looked into is as good as none
    if (library == nullptr && fs::exists(root / folder / kLibrary, ignored))
      library = OpenIn(root / folder);
  }
  if (library == nullptr) library = OpenIn({});
  if (library == nullptr)
    return Fail(ErrorCode::kMissing,
                fmt::format("no {} in {} nor on the loader's path: install the wheel "
                            "nvidia-cuda-cupti 13, or a CUDA 13 toolkit with CUPTI",
                            kLibrary, root.string()));
  Cupti cupti;
#define WARPSMITH_CUPTI_BIND(function)                                                    \
  cupti.function = reinterpret_cast<decltype(cupti.function)>(dlsym(library, #function)); \
  if (cupti.function == nullptr)                                                          \
    return Fail(ErrorCode::kMissing, "this CUPTI lacks " #function ": version 13 is needed");
  WARPSMITH_CUPTI_FUNCTIONS(WARPSMITH_CUPTI_BIND)
#undef WARPSMITH_CUPTI_BIND
  return cupti;
}

}  // namespace

Result<const Cupti*> LoadCupti() {
  static const Result<Cupti> cupti = OpenCupti();
  if (!cupti) return tl::unexpected<Error>(cupti.error());
  return &*cupti;
}

Status CuptiStatus(const Cupti& cupti, CUptiResult code, const char* doing) {
  if (code == CUPTI_SUCCESS) return {};
  if (code == CUPTI_ERROR_INSUFFICIENT_PRIVILEGES ||
      code == CUPTI_ERROR_VIRTUALIZED_DEVICE_INSUFFICIENT_PRIVILEGES)
    return Fail(ErrorCode::kMissing,
                "NVIDIA's driver lets only administrators read the GPU's counters: load it with "
                "NVreg_RestrictProfilingToAdminUsers=0, or give the worker CAP_SYS_ADMIN");
  if (code == CUPTI_ERROR_HARDWARE_BUSY || code == CUPTI_ERROR_MULTIPLE_SUBSCRIBERS_NOT_SUPPORTED)
    return Fail(ErrorCode::kUnavailable,
                "the GPU's counters are busy: ask again once Nsight has ended, or DCGM has paused "
                "(dcgmi profile --pause)");
  const char* name = nullptr;
  if (cupti.cuptiGetResultString(code, &name) != CUPTI_SUCCESS || name == nullptr)
    name = "unknown error";
  return Fail(ErrorCode::kInternal,
              fmt::format("{}: {} ({})", doing, name, static_cast<int>(code)));
}

}  // namespace warpsmith
