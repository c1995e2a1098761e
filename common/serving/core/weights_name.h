// The name under which a server holds one version of a trained model's weights:
//
//   warpsmith-KIND-RUN-CLUSTER_DIGEST-INCARNATION.STEP
//
// Each version has a new name, so no stale prefix cache is hit and a name identifies its weights.
// A server can outlive a cluster, and run numbers repeat between clusters. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "schema/worker.h"

namespace warpsmith {

struct NamedWeights {
  WeightsKind kind = WeightsKind::kAdapter;
  RunId run;
  PolicyVersion version;
  std::string cluster = {};  // This is the start of its name. Release 0.7 wrote none.

  [[nodiscard]] static NamedWeights Of(const WeightsAnnouncement& weights);
  [[nodiscard]] bool HasSameRun(const NamedWeights& other) const {
    return run == other.run && cluster == other.cluster;
  }
};

// The result is a plain file name, whatever the announcement holds.
std::string WeightsName(const WeightsAnnouncement& weights);
// Reads such a name, or a path that ends in one. Returns nothing for any other text.
std::optional<NamedWeights> ParseWeightsName(std::string_view name);

}  // namespace warpsmith
