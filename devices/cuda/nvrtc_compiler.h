// The CUDA device's compiler: plan and text checks, prelude, NVRTC, and what the cubin says of its
// kernels. Needs the toolkit's headers and NVRTC (common/runtime/install.h: CudaRoot), no GPU.
#pragma once

#include <optional>
#include <string_view>

#include "devices/cuda/cubin.h"
#include "devices/device/device_unit.h"
#include "devices/device/kernel_compiler.h"

namespace warpsmith {

// Thread-compatible. Runs where hostile text is allowed: the compiler child's sandbox bounds its
// time, memory and files.
class NvrtcCompiler : public DeviceCompiler {
 public:
  // Asks the environment where the toolkit is; it may be erased afterwards.
  NvrtcCompiler();

  CompileReply Compile(const CompileRequest& request) override;
  CompileResult CompileUnit(const DeviceUnit& unit) override;
};

// The largest block that the register file (65,536 registers, handed out in units of 256 a warp to
// groups of four warps) lets a kernel have. NVIDIA, CUDA C++ Programming Guide, "Compute
// Capabilities".
int MaxThreadsByRegisters(int registers);

// Fills in the kernel's resource usage from its cubin and the log of ptxas. Returns ResourceError
// if the kernel uses too much local memory.
[[nodiscard]] std::optional<Outcome> ReadKernelResources(const Cubin& cubin, std::string_view log,
                                                         KernelInfo& kernel);

}  // namespace warpsmith
