// The sandbox of a PyTorch process that runs a solution or a reference directly.
//
// Such a process needs the device, threads, and compilers whose output it loads. It therefore has
// no private root and no address-space limit, and its system calls are filtered by a deny-list. The
// supervisor limits a solution's memory (evaluator/shell/memory_watch.h).
#pragma once

#include <filesystem>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

// Afterwards the process can read and execute the system's files and `readable`, and write only
// `scratch` and the device's nodes. It cannot use the network, reach another process or leave its
// process group. The caller must have one thread. kMissing: there is no Landlock or no seccomp.
[[nodiscard]] Status EnterDirectSandbox(const std::vector<std::filesystem::path>& readable,
                                        const std::filesystem::path& scratch);

// Applies the same confinement to PyTorch's compiler, which builds a baseline from a trusted
// reference. Unlike EnterDirectSandbox, it goes on without a layer that the machine lacks.
[[nodiscard]] Status EnterBuildSandbox(const std::vector<std::filesystem::path>& readable,
                                       const std::vector<std::filesystem::path>& writable);

// These are its two layers. Each returns what stood in its way, or nothing.
[[nodiscard]] std::string ApplyDirectLandlock(const std::vector<std::filesystem::path>& readable,
                                              const std::vector<std::filesystem::path>& writable);
[[nodiscard]] std::string ApplyDirectFilter();

}  // namespace warpsmith
