#include "devices/cuda/loaded_modules.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "common/model/tasks/plan.h"

namespace warpsmith {
namespace {

bool NeedsBinary(const LoadModule& request) {
  return std::ranges::any_of(request.kernels, [](const KernelInfo& k) { return !k.triton; }) ||
         std::ranges::any_of(request.plan.launches, [](const ResolvedLaunch& step) {
           return !step.transfer.symbol.empty();
         });
}

bool LaunchesKernel(const ResolvedPlan& plan, size_t kernel) {
  return std::ranges::any_of(plan.launches, [&](const ResolvedLaunch& step) {
    return IsKernelLaunch(step) && std::cmp_equal(step.kernel, kernel);
  });
}

}  // namespace

CudaResult<CUmodule> LoadedModules::Add(const std::string& cubin) {
  CUmodule module = nullptr;
  CUDA_TRY(driver_.cuModuleLoadData(&module, cubin.data()), "loading the candidate's module");
  modules_.push_back(module);
  return module;
}

CudaResult<ModuleSymbols> LoadedModules::Load(const LoadModule& request) {
  Unload();
  const CudaResult<CUmodule> binary = NeedsBinary(request) ? Add(request.binary) : nullptr;
  CUDA_RETURN_IF_FAILED(binary);
  ModuleSymbols symbols{.kernels = std::vector<CUfunction>(request.kernels.size())};
  for (size_t i = 0; i < request.kernels.size(); ++i) {
    const KernelInfo& kernel = request.kernels[i];
    if (kernel.triton && !LaunchesKernel(request.plan, i)) continue;
    if (kernel.triton && kernel.triton->module >= request.modules.size())
      return tl::unexpected<CudaFailure>({CUDA_ERROR_INVALID_VALUE, "finding a kernel's module"});
    const auto module = kernel.triton ? Add(request.modules[kernel.triton->module]) : binary;
    CUDA_RETURN_IF_FAILED(module);
    CUDA_TRY(driver_.cuModuleGetFunction(&symbols.kernels[i], *module, kernel.symbol.c_str()),
             fmt::format("finding kernel `{}`", kernel.name));
    CUDA_TRY(driver_.cuFuncLoad(symbols.kernels[i]),
             fmt::format("loading kernel `{}`", kernel.name));
  }
  for (const ResolvedLaunch& step : request.plan.launches) {
    const std::string& symbol = step.transfer.symbol;
    if (symbol.empty() || symbols.variables.contains(symbol)) continue;
    CUDA_TRY(
        driver_.cuModuleGetGlobal(&symbols.variables[symbol], nullptr, *binary, symbol.c_str()),
        fmt::format("finding variable `{}`", symbol));
  }
  return symbols;
}

void LoadedModules::Unload() {
  for (CUmodule module : modules_) driver_.cuModuleUnload(module);
  modules_.clear();
}

}  // namespace warpsmith
