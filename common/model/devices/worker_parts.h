// The optional parts of an installation, and the work that needs each. A worker announces the parts
// that it lacks, and the coordinator routes work past it. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "schema/device.h"
#include "schema/outcome.h"
#include "schema/run.h"

namespace warpsmith {

// These names travel between releases, so they never change.
constexpr const char* kLaunchersPart = "launchers";    // the recorder and its toolchain
constexpr const char* kPyTorchPart = "pytorch";        // PyTorch's Python side
constexpr const char* kExtensionsPart = "extensions";  // the headers of a ModelNew's C++ extensions
constexpr const char* kCutlassPart = "cutlass";
constexpr const char* kBaselinesPart = "baselines";  // compiled baselines, or their builders
constexpr const char* kAgentsPart = "agents";        // coding agents and their sandbox
constexpr const char* kDirectPart = "direct";        // direct execution, and references in Python
constexpr const char* kDirectIsNotAllowed =
    "its operator has not set `allow_direct`, which `warpsmith up --allow-direct` does";

// These return sorted names. A candidate's parts come from a search for words, which is linear in
// the source. A word in a comment can therefore add a part that the candidate does not need.
[[nodiscard]] std::vector<std::string> PartsOfCandidate(std::string_view source);
[[nodiscard]] bool NeedsDirectPart(const Task& task);
[[nodiscard]] std::vector<std::string> PartsOfJob(const EvaluationJob& job);
[[nodiscard]] std::vector<std::string> PartsOfRun(const RunSpec& spec);

// Returns the first of `lacks` that is among `parts`, or null.
[[nodiscard]] const MissingPart* FirstMissing(std::span<const std::string> parts,
                                              std::span<const MissingPart> lacks);

// Returns the outcome of a candidate that needs this part. It is never retried.
[[nodiscard]] Infrastructure MissingPartFailure(const MissingPart& missing);

}  // namespace warpsmith
