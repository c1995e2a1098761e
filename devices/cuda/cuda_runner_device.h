// RunnerDevice on a CUDA device: maps the oracle's buffers (inputs read-only, so that a write to
// one is a hardware fault here alone), loads the candidate's cubin afresh, launches by the driver
// API.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "devices/cuda/bound_steps.h"
#include "devices/cuda/cuda_context.h"
#include "devices/cuda/device_timer.h"
#include "devices/cuda/imported_memory.h"
#include "devices/cuda/loaded_modules.h"
#include "devices/cuda/outcomes.h"
#include "devices/device/library.h"
#include "devices/device/runner_device.h"

namespace warpsmith {

// Belongs to the thread that makes it. After a reply of DeviceFault the context is lost: end the
// process.
class CudaRunnerDevice : public RunnerDevice {
 public:
  enum class Use { kRuns, kProfiles, kLibrary };

  // kMissing: no driver, no such device, no NVRTC. Sets CUDA_MODULE_LOADING for the process: make
  // it before anything else starts the driver. EAGER, so that no first launch loads anything; but
  // LAZY for kLibrary, since PyTorch brings more kernels than anybody wants to wait for.
  // Candidates' are loaded at once all the same.
  static Result<std::unique_ptr<CudaRunnerDevice>> Create(int index, Use use = Use::kRuns);
  ~CudaRunnerDevice() override;

  const DeviceFacts& facts() const { return context_->facts(); }
  // For plans with steps of the library; before any of them.
  void Take(std::unique_ptr<Library> library) { library_ = std::move(library); }

  Reply Load(const LoadModule& module) override;
  Reply Bind(const BindBuffers& buffers, std::span<const int> fds) override;
  Reply Run(const RunPlan& run) override;
  Profiled Profile(const ProfilePlan& plan) override;

 private:
  struct Bound {
    CUdeviceptr data = 0;
    uint64_t size = 0;
  };
  struct BoundSet {
    std::vector<Bound> buffers;
    std::unique_ptr<BoundSteps> steps;
  };

  CudaRunnerDevice(std::unique_ptr<CudaContext> context, Use use)
      : context_(std::move(context)),
        use_(use),
        memory_(context_->driver(), context_->device()),
        modules_(context_->driver()) {}

  CudaStatus Prepare(const std::string& cubin);
  void ForgetAll();
  CudaStatus LoadKernels(const LoadModule& module, CudaMoment& moment, std::string& problem);
  CudaStatus MapBuffers(const BindBuffers& buffers, std::span<const int> fds,
                        std::vector<Bound>& set);
  CudaStatus DirtyShared(uint32_t dirt);
  static std::vector<void*> Addresses(const std::vector<Bound>& set);
  // Zero-fills and launches, in the legacy default stream.
  CudaStatus EnqueuePlan(const BoundSet& set, StepRange steps);
  CudaStatus EnqueueZeros(const std::vector<Bound>& set);

  std::unique_ptr<CudaContext> context_;
  const Use use_;
  ImportedMemory memory_;
  std::unique_ptr<DeviceTimer> timer_;
  CUmodule own_module_ = nullptr;
  CUfunction dirty_shared_ = nullptr;

  std::unique_ptr<Library> library_;
  std::optional<Outcome> refused_;  // by the library, in the last run
  LoadedModules modules_;
  ModuleSymbols symbols_;
  ResolvedPlan plan_;
  std::map<uint32_t, BoundSet> sets_;
};

}  // namespace warpsmith
