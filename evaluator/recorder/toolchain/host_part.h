// How the host part of a candidate becomes a recorder program or an extension library. The caller
// runs g++ with HostPartFlags, reads the kernels with FindKernels, compiles them for the device,
// rewrites the object with PrepareObject, and runs the linker with LinkArguments. `share` is the
// directory share/warpsmith/recorder. Objects are untrusted, so every offset is checked. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "schema/plan.h"

namespace warpsmith {

// One instantiation of a __global__ function in the host part.
struct HostKernel {
  std::string symbol;  // This identifies the kernel in the object.
  // The demangled name, such as "ns::scale<float, 4>". It omits unnamed namespaces.
  std::string name;
  // The demangled parameter list, such as "(float*, int)". It is empty for an extern "C" kernel.
  std::string parameters;
  std::vector<uint32_t> parameter_bytes;
};

// Returns the options for g++, without "-c", the source and the output. They include
// cuda_runtime.h before the source, as nvcc does. `form` is kLauncher or kModelNew.
[[nodiscard]] std::vector<std::string> HostPartFlags(const std::string& share, CandidateForm form);

// Returns the kernels that the object defines, sorted by symbol. Fails with kCorrupt.
[[nodiscard]] Result<std::vector<HostKernel>> FindKernels(std::string_view object);

// Returns the object ready for linking. Each of its kernels gets its index in `kernels` and the
// resource usage of the same index in `compiled`, and the line table becomes loadable. `kernels`
// may also hold the kernels of other objects. Fails with kCorrupt.
[[nodiscard]] Result<std::string> PrepareObject(const std::string& object,
                                                const std::vector<HostKernel>& kernels,
                                                const std::vector<KernelInfo>& compiled);

// Returns the linker's arguments, without the program's name. All inputs besides `objects` are in
// `share`. A launcher becomes a static program, and a ModelNew's extensions a shared library.
[[nodiscard]] std::vector<std::string> LinkArguments(const std::string& share, CandidateForm form,
                                                     const std::vector<std::string>& objects,
                                                     const std::string& output);

// Returns the library that a name or header belongs to if recording cannot support it, such as
// "cuFFT" for "cufftPlan1d". Returns an empty string otherwise.
[[nodiscard]] std::string_view UnsupportedLibrary(std::string_view name);

}  // namespace warpsmith
