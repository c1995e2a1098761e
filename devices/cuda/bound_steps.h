// The launches and transfers of a plan, prepared for one buffer set. Addresses are filled in and
// tensor maps are encoded once, so that a timed run makes only asynchronous driver calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "devices/cuda/driver.h"
#include "schema/plan.h"

namespace warpsmith {

// The parts of a loaded module that a plan refers to.
struct ModuleSymbols {
  std::vector<CUfunction> kernels;
  std::map<std::string, CUdeviceptr> variables;  // The key is Transfer::symbol.
};

// An object belongs to the thread of the current context.
class BoundSteps {
 public:
  // `plan` has passed MalformedStep, and it outlives the object, as does `driver`. `addresses`
  // holds the first byte of each buffer.
  [[nodiscard]] static CudaResult<std::unique_ptr<BoundSteps>> Create(
      const Driver& driver, const ResolvedPlan& plan, const ModuleSymbols& symbols,
      std::span<const uint64_t> addresses);
  // The device must have finished every enqueued step.
  ~BoundSteps();
  BoundSteps(const BoundSteps&) = delete;
  BoundSteps& operator=(const BoundSteps&) = delete;

  // Adds a step that is not a library step to the legacy default stream.
  [[nodiscard]] CudaStatus Enqueue(size_t index);

 private:
  struct Step {
    CUfunction kernel = nullptr;
    std::vector<std::string> parameters;
    std::vector<void*> parameter_pointers;
    CUdeviceptr destination = 0;
    CUdeviceptr source = 0;
    size_t upload_offset = 0;  // An upload's data starts here in `uploads_`.
  };

  BoundSteps(const Driver& driver, const ResolvedPlan& plan) : driver_(driver), plan_(plan) {}

  CudaStatus Bind(const ModuleSymbols& symbols, std::span<const uint64_t> addresses);
  CudaStatus Launch(const ResolvedLaunch& launch, Step& step) const;
  CUresult Memset(const ResolvedLaunch& memset, const Step& step) const;
  CUresult Copy(const ResolvedLaunch& copy, const Step& step) const;

  const Driver& driver_;
  const ResolvedPlan& plan_;
  std::vector<Step> steps_;
  // This memory is page-locked, because a copy from pageable memory may wait for the stream.
  void* uploads_ = nullptr;
};

}  // namespace warpsmith
