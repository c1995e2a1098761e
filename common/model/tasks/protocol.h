// The settings with which a KernelBench problem becomes a task, and the baselines of a task's
// protocol. The importer applies a protocol's other rules (warpsmith/importer/protocols.py). Pure.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/model/outcomes/baselines.h"
#include "schema/task.h"

namespace warpsmith {

inline constexpr std::array<std::string_view, 3> kProblemDtypes = {"float32", "float16",
                                                                   "bfloat16"};

struct ProblemSettings {
  bool exact_sizes = false;  // The host case has the problem's own sizes.
  Protocol protocol = Protocol::kWarpsmith;
  std::string dtype = {};      // If set, the module and its floating-point inputs are cast to it.
  bool allow_trivial = false;  // No policy learns from the task, so it gets Task::allow_trivial.

  bool operator==(const ProblemSettings&) const = default;
};

// Returns a text that differs between any two valid settings.
[[nodiscard]] inline std::string SettingsKey(const ProblemSettings& settings) {
  return std::string(settings.exact_sizes ? "exact " : "reduced ") + ToString(settings.protocol) +
         " " + settings.dtype + (settings.allow_trivial ? " trivial" : "");
}

// Returns the words with which a report names another project's protocol, or "".
[[nodiscard]] inline std::string ProtocolClause(Protocol protocol) {
  return protocol == Protocol::kWarpsmith ? "" : std::string(", protocol ") + ToString(protocol);
}

[[nodiscard]] inline Status CheckProblemDtype(const std::string& dtype) {
  for (const std::string_view known : kProblemDtypes)
    if (dtype.empty() || dtype == known) return {};
  return Fail(ErrorCode::kInvalidInput, "the dtype must be float32, float16 or bfloat16");
}

// Returns the baselines to time beside eager PyTorch. If none is named, they are the protocol's, so
// naming only `eager` turns those off.
[[nodiscard]] inline std::vector<std::string> BaselinesFor(const Task& task,
                                                           std::vector<std::string> named) {
  if (named.empty() && task.protocol == Protocol::kCudaAgent && !task.python_reference)
    return {std::string(kCompileBaseline)};
  std::erase(named, "eager");
  return named;
}

}  // namespace warpsmith
