// The file `cluster.identity` names the cluster whose checkpoints a learner's directory holds. Run
// numbers start at 1 in every cluster, so they cannot show that.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/net/transport.h"
#include "schema/learner.h"

namespace warpsmith {

// Returns an empty name if the directory has no run's folder, or if release 0.6 wrote it. Such a
// directory may join any cluster. Fails if the file is damaged or unreadable.
[[nodiscard]] Result<std::string> BoundCluster(const std::filesystem::path& directory);
[[nodiscard]] Status BindToCluster(const std::filesystem::path& directory,
                                   const std::string& cluster);

// Asks the coordinator until it replies, or until `keep_waiting` returns false. The facts are empty
// in that case. Fails with kInvalidInput if the coordinator
// serves another cluster than `cluster`.
[[nodiscard]] Result<ClusterFacts> AskForClusterFacts(Transport& coordinator,
                                                      const std::string& cluster,
                                                      const std::function<bool()>& keep_waiting);

}  // namespace warpsmith
