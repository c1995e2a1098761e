// `warpsmith doctor --models`: checks each server of a model list before a run is spent on it.
#pragma once

#include <filesystem>

#include "common/base/result.h"
#include "tools/warpsmith/cluster/findings.h"
#include "tools/warpsmith/commands.h"

namespace CLI {  // NOLINT(readability-identifier-naming)
class App;
}  // namespace CLI

namespace warpsmith {

void AddServerCheckFlags(CLI::App& doctor, DoctorOptions& options);

// Adds each replica's findings. Returns an error only if the list is unusable. It sets an
// environment variable, so no other thread may run.
[[nodiscard]] Status CheckModelServers(const std::filesystem::path& list, int lora_rank,
                                       Findings& findings);

}  // namespace warpsmith
