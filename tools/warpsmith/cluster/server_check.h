// `warpsmith doctor --models`: checks each server of a model list before a run is spent on it.
#pragma once

#include <filesystem>
#include <string>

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

// Checks only that a replica of one model accepts a connection, which costs no tokens and takes
// seconds at most. kUnavailable names the servers if none does. An embedded server passes.
[[nodiscard]] Status CheckModelConnection(const std::filesystem::path& list,
                                          const std::string& name, Findings& findings);

}  // namespace warpsmith
