// References that a compiler has seen: one package for each timed case, made by tools/baselines and
// found again by what it was made for. No package is ever taken for another case, another text of
// the reference, another PyTorch or another device.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/model/tasks/task.h"

namespace warpsmith {

// What packages depend on besides their case, such as "torch-2.11.0-cuda-13.0-sm_89-nvidia-l4".
struct PackagePlatform {
  std::string name;
  // If it is not empty, a package of this platform serves where there is none for `name`.
  std::string fallback = {};
};

// What tools/baselines makes a package from, and where the oracle looks for it.
struct PackageOrder {
  std::string folder;  // below the one of all packages: "torch-2.11.0-x86-64-v3/softmax_rows-0f..."
  std::string fallback;  // the same for PackagePlatform::fallback, or empty
  std::string json;      // one line
};

// `platform`: PlatformOf() of compiled_baseline.h. `baseline` is one of kCompiledBaselines.
Result<PackageOrder> OrderPackage(const Task& task, const Case& timed_case, DeviceKind kind,
                                  const PackagePlatform& platform, std::string_view baseline);

// Returns an order for each timed case of a task and each compiled baseline.
[[nodiscard]] Result<std::vector<PackageOrder>> OrderPackages(const Task& task, DeviceKind kind,
                                                              const PackagePlatform& platform);

// Prints the orders of every case that is timed, a line each. The exit status.
int PrintOrders(std::span<const std::string> suites, DeviceKind kind,
                const PackagePlatform& platform);

}  // namespace warpsmith
