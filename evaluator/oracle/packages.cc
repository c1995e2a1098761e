// A package's key covers the reference, the shapes, the precision, the architecture, the GPU model
// and the libraries' versions. CPU packages use the candidates' instruction set: x86-64-v4 where
// the CPU has it, and otherwise v3. Without a v4 package, the oracle times an existing v3 package
// and logs a warning.
#include "evaluator/oracle/packages.h"

#include <iostream>
#include <utility>

#include "common/lowering/own_suite.h"
#include "common/model/devices/device_kind.h"
#include "common/model/outcomes/baselines.h"
#include "common/runtime/sha256.h"
#include "common/suite/task_shapes.h"
#include "common/wire/json.h"
#include "evaluator/oracle/lint.h"
#include "evaluator/oracle/reference.h"

namespace warpsmith {
namespace {

// Raised when tools/baselines makes other packages from the same order, together with RECIPE in
// python/src/warpsmith/baselines/compile.py. The script of recipe 1 does not check the number, but
// it fails on an order without the member `precision`.
constexpr int kRecipe = 2;

}  // namespace

Result<PackageOrder> OrderPackage(const Task& task, const Case& timed_case, DeviceKind kind,
                                  const PackagePlatform& platform, std::string_view baseline) {
  ASSIGN_OR_RETURN(const auto buffers, TaskBuffers(task, timed_case.dims));
  Json order = {{"recipe", kRecipe},
                {"baseline", baseline},
                {"device", TraitsOf(kind).memory == BufferMemory::kDevice ? "cuda" : "cpu"},
                {"reference", task.reference},
                {"tf32_matmul", task.precision == Precision::kTf32},
                {"tf32_cudnn", task.precision != Precision::kFull},
                {"inputs", Json::array()},
                {"numbers", Json::object()}};
  if (!task.constants.empty()) order["constants"] = task.constants;
  for (size_t i = 0; i < task.inputs.size(); ++i) {
    const BufferSpec& buffer = buffers[i];
    Json input = {
        {"name", buffer.name}, {"dtype", ToString(buffer.dtype)}, {"shape", buffer.shape}};
    if (!buffer.strides.empty()) input["strides"] = buffer.strides;
    if (buffer.absent) input["absent"] = true;
    order["inputs"].push_back(std::move(input));
  }
  for (const auto& [name, size] : timed_case.dims) order["numbers"][name] = size;
  for (const ScalarSpec& scalar : task.scalars) {
    if (IsFloating(scalar.dtype)) {
      ASSIGN_OR_RETURN(const double value, ScalarValue(scalar, timed_case.dims));
      order["numbers"][scalar.name] = Rounded(value, scalar.dtype);
    } else {
      ASSIGN_OR_RETURN(const int64_t value, IntegerScalarValue(scalar, timed_case.dims));
      order["numbers"][scalar.name] = value;
    }
  }
  const std::string name = task.id.value().substr(task.id.value().find('/') + 1);
  PackageOrder made;
  const std::string package = "/" + name + "-" + Sha256Hex(JsonLine(order)).substr(0, 16);
  made.folder = platform.name + package;
  order["folder"] = made.folder;
  if (!platform.fallback.empty()) {
    made.fallback = platform.fallback + package;
    order["fallback"] = made.fallback;
  }
  order["holdout"] = timed_case.role == CaseRole::kHoldout;
  order["task"] = task.id.value();
  order["case"] = CaseLabel(timed_case);
  made.json = JsonLine(order);
  return made;
}

Result<std::vector<PackageOrder>> OrderPackages(const Task& task, DeviceKind kind,
                                                const PackagePlatform& platform) {
  std::vector<PackageOrder> orders;
  for (const Case& of : CasesOf(task, kind)) {
    if (of.role == CaseRole::kEdge || task.python_reference) continue;
    for (const std::string_view baseline : kCompiledBaselines) {
      ASSIGN_OR_RETURN(PackageOrder order, OrderPackage(task, of, kind, platform, baseline));
      orders.push_back(std::move(order));
    }
  }
  return orders;
}

int PrintOrders(std::span<const std::string> suites, DeviceKind kind,
                const PackagePlatform& platform) {
  for (const std::string& path : suites) {
    const auto suite = LoadOwnSuite(path);
    if (!suite) {
      std::cerr << suite.error().message << "\n";
      return ExitStatus(suite.error().code);
    }
    for (const Task& task : suite->tasks) {
      const auto orders = OrderPackages(task, kind, platform);
      if (!orders) {
        std::cerr << path << ": " << orders.error().message << "\n";
        return ExitStatus(orders.error().code);
      }
      for (const PackageOrder& order : *orders) std::cout << order.json << "\n";
    }
  }
  return std::cout.flush() ? 0 : ExitStatus(ErrorCode::kExhausted);
}

}  // namespace warpsmith
