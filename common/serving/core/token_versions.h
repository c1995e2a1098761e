// Gives each token of a reply the version of a run's full weights that sampled it. Pure.
//
// A server swaps its weights while replies are in flight, and keeps their KV cache. A request's
// `cache_salt` is the name of the version that it was sent for, so its prefix-cache hits come from
// that version or a newer one. The first token always gets that version, even if the server had
// already moved on. The reply's age thus covers its cached prompt, and a reply that has only one
// version has never attended to the KV cache of another.
#pragma once

#include <optional>
#include <vector>

#include "common/serving/core/dialect.h"
#include "schema/worker.h"

namespace warpsmith {

// Returns nothing if any token came from weights of another run, or from older ones than `asked`.
// If the server names only the weights that ended the reply, all tokens get the version of `asked`.
[[nodiscard]] std::optional<std::vector<VersionSpan>> TokenVersions(
    const ModelReply& reply, const WeightsAnnouncement& asked);

}  // namespace warpsmith
