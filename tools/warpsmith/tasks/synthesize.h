// `warpsmith synthesize`: writes suites of random operator graphs (docs/tasks.md#synthesizing).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

struct SynthesizeOptions {
  uint64_t seed = 1;
  uint64_t count = 0;
  std::string output;
  std::string device = "auto";        // The written suites are linted for this device.
  std::vector<std::string> families;  // An empty list allows operators of all families.
  std::vector<std::string> excluded;  // The tasks of these suites are treated like KernelBench's.
  std::vector<std::string> graphs;    // If it names suites, the command only lists their graphs.
  bool json = false;
};

// Returns the exit status, as the functions of commands.h do.
[[nodiscard]] Result<int> RunSynthesize(const SynthesizeOptions& options);

}  // namespace warpsmith
