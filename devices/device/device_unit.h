// Device code with the names that are needed from it. It is what a device's compiler builds, from a
// candidate with a launch plan or from the device part of a recorded one.
#pragma once

#include <string>
#include <vector>

#include "common/suite/compiler_options.h"

namespace warpsmith {

struct DeviceUnit {
  std::string text;  // It holds no host code, and its line numbers are the author's.
  std::vector<std::string> kernels;  // These are name expressions, such as "scale<float, 4>".
  std::vector<std::string>
      variables;  // Host code fills these __constant__ or __device__ variables.
  CompilerOptions options;
  std::string architecture;  // The host device ignores it.
  // A recorded unit may take structs by value. Otherwise such a parameter is `unsupported`.
  bool recorded = false;
  std::vector<std::string> toolkit_macros = {};  // NVRTC defines these before any header.
  bool counts_work = false;                      // This is as in CompileRequest.
};

}  // namespace warpsmith
