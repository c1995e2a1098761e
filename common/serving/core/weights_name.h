// The name under which a server holds one version of a trained model's weights:
//
//   warpsmith-KIND-RUN-DIGEST-INCARNATION.STEP
//
// Each version has a new name, so no stale prefix cache is hit and a name identifies its weights.
// The digest keeps the runs of different clusters apart. Pure.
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
};

// The result is a plain file name, whatever the announcement holds.
std::string WeightsName(const WeightsAnnouncement& weights);
// Reads such a name, or a path that ends in one. Returns nothing for any other text.
std::optional<NamedWeights> ParseWeightsName(std::string_view name);

}  // namespace warpsmith
