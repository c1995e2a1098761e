#include "common/serving/core/token_versions.h"

#include <algorithm>

#include "common/serving/core/weights_name.h"

namespace warpsmith {

std::optional<std::vector<VersionSpan>> TokenVersions(const ModelReply& reply,
                                                      const WeightsAnnouncement& asked) {
  const auto version_of = [&](const std::string& name) -> std::optional<PolicyVersion> {
    const auto named = ParseWeightsName(name);
    if (!named || !named->HasSameRun(NamedWeights::Of(asked)) || named->version < asked.version)
      return std::nullopt;
    return named->version;
  };
  if (!version_of(reply.weights)) return std::nullopt;
  std::vector<VersionSpan> spans = {{0, asked.version}};
  for (size_t i = 0; i < reply.span_weights.size(); ++i) {
    const auto version = version_of(reply.span_weights[i]);
    if (!version) return std::nullopt;
    const uint32_t first = std::max(reply.versions[i].first, 1U);
    if (first == spans.back().first) spans.pop_back();
    if (first < reply.ids.size() && *version != spans.back().version)
      spans.push_back({first, *version});
  }
  return spans;
}

}  // namespace warpsmith
