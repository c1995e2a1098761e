// How long each kernel ran, by the device's own record of when it began and ended.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "devices/cuda/cupti.h"

namespace warpsmith {

struct KernelTime {
  std::string symbol;  // as it stands in the binary
  double us = 0;
};

// Of every kernel that `work` launches and waits for, in the order in which they began. Serves one
// caller at a time.
Result<std::vector<KernelTime>> TimeKernels(const Cupti& cupti,
                                            const std::function<Status()>& work);

}  // namespace warpsmith
