// `warpsmith doctor --models`: checks each server of a model list before a run is spent on it.
#pragma once

#include <filesystem>

#include "common/base/result.h"
#include "tools/warpsmith/cluster/findings.h"

namespace warpsmith {

// Adds each replica's findings. Returns an error only if the list is unusable. It sets an
// environment variable, so no other thread may run.
[[nodiscard]] Status CheckModelServers(const std::filesystem::path& list, int lora_rank,
                                       Findings& findings);

}  // namespace warpsmith
