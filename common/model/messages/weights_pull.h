// A request to pull announced weights from the learner, and the events that answer it.
#pragma once

#include <string>
#include <variant>

#include "common/base/ids.h"
#include "schema/learner.h"

namespace warpsmith {

struct PullWeights {
  WeightsAnnouncement announcement;
  std::string spare = {};  // The pull may overwrite these earlier weights, if the path is set.
  bool operator==(const PullWeights&) const = default;
};

// The puller reports this periodically while the chunks of a long pull arrive.
struct WeightsComing {};

struct WeightsPulled {
  RunId run;
  PolicyVersion version;
  std::string path;  // It stays until it is a pull's spare, or until two newer versions arrive.
};

struct WeightsPullFailed {
  RunId run;
  PolicyVersion version;
  std::string why;
};

using PullEvent = std::variant<WeightsComing, WeightsPulled, WeightsPullFailed>;

}  // namespace warpsmith
