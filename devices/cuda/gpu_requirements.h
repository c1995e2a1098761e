// Explains why a driver or a GPU cannot judge kernels, with the remedy. Each function returns an
// empty string if nothing stands in the way. Pure.
#pragma once

#include <string>

namespace warpsmith {

// `version` is that of cuDriverGetVersion, such as 13000 for CUDA 13.0.
[[nodiscard]] std::string DriverVersionProblem(int version);

// `code` is a CUresult of cuInit. An unknown failure has no remedy, so it also returns nothing.
[[nodiscard]] std::string InitRemedy(int code);

struct GpuProperties {
  std::string name;
  int compute_capability = 0;  // It is 75 for 7.5.
  int compute_mode = 0;        // It is a CUcomputemode.
  bool exports_descriptors = true;
};

[[nodiscard]] std::string GpuProblem(const GpuProperties& gpu);

}  // namespace warpsmith
