// The seam between a candidate's text and a binary. Real: NVRTC (devices/cuda), g++ with a CUDA
// shim (devices/host). They run in sandboxed compiler children, never in the supervisor.
#pragma once

#include "devices/device/device_unit.h"
#include "schema/child.h"

namespace warpsmith {

using CompileResult = decltype(CompileReply::result);

// Thread-compatible: one call at a time.
class KernelCompiler {
 public:
  virtual ~KernelCompiler() = default;

  // Parses the plan, compiles the text, reads the kernels' parameter types. Never throws and never
  // fails otherwise than by an outcome in the reply: Rejected, CompileError, ResourceError, or
  // Infrastructure where the toolkit or the architecture is not there.
  virtual CompileReply Compile(const CompileRequest& request) = 0;
};

// A compiler of one device's code. RecordingCompiler passes it the device part of a candidate.
class DeviceCompiler : public KernelCompiler {
 public:
  // Checks and compiles device code for the given kernels. The result has no plan.
  virtual CompileResult CompileUnit(const DeviceUnit& unit) = 0;
};

}  // namespace warpsmith
