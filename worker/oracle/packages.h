// References that a compiler has seen: one package for each timed case, made by tools/baselines and
// found again by what it was made for. No package is ever taken for another case, another text of
// the reference, another PyTorch or another device.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/model/task.h"

namespace warpsmith {

// What tools/baselines makes a package from, and where the oracle looks for it.
struct PackageOrder {
  std::string folder;  // below the one of all packages: "torch-2.11.0-x86-64-v3/softmax_rows-0f..."
  std::string json;    // one line
};

// `platform`: PackagePlatform() of compiled_baseline.h. `baseline` is one of kCompiledBaselines.
Result<PackageOrder> OrderPackage(const Task& task, const Case& timed_case, DeviceKind kind,
                                  const std::string& platform, std::string_view baseline);

// Prints one line for each timed case of a task and each compiled baseline.
[[nodiscard]] Status PrintOrders(const Task& task, DeviceKind kind, const std::string& platform);

// Prints the orders of every case that is timed, a line each. The exit status.
int PrintOrders(std::span<const std::string> suites, DeviceKind kind, const std::string& platform);

}  // namespace warpsmith
