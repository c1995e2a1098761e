// The modules of one plan on a GPU: the candidate's binary, and one cubin per Triton kernel.
#pragma once

#include <vector>

#include "devices/cuda/bound_steps.h"
#include "devices/cuda/driver.h"
#include "schema/child.h"

namespace warpsmith {

// An object belongs to the thread of the current context, and `driver` must outlive it.
class LoadedModules {
 public:
  explicit LoadedModules(const Driver& driver) : driver_(driver) {}
  ~LoadedModules() { Unload(); }
  LoadedModules(const LoadedModules&) = delete;
  LoadedModules& operator=(const LoadedModules&) = delete;

  // Replaces the modules with fresh ones, and finds the kernels and variables of the plan, which
  // has passed MalformedStep. A Triton kernel that the plan does not launch stays null.
  [[nodiscard]] CudaResult<ModuleSymbols> Load(const LoadModule& request);

  // The device must have finished every launch.
  void Unload();

 private:
  CudaResult<CUmodule> Add(const std::string& cubin);

  const Driver& driver_;
  std::vector<CUmodule> modules_;
};

}  // namespace warpsmith
