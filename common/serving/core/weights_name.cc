#include "common/serving/core/weights_name.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/base/parse.h"
#include "common/model/episodes/trajectory.h"

namespace warpsmith {
namespace {

std::string LeadingHexDigits(const std::string& text) {
  std::string digits = text.substr(0, 12);
  std::erase_if(digits, [](char c) { return (c < '0' || c > '9') && (c < 'a' || c > 'f'); });
  return digits;
}

}  // namespace

NamedWeights NamedWeights::Of(const WeightsAnnouncement& weights) {
  return {weights.kind, weights.run, weights.version, LeadingHexDigits(weights.cluster)};
}

std::string WeightsName(const WeightsAnnouncement& weights) {
  const std::string cluster = LeadingHexDigits(weights.cluster);
  return fmt::format("warpsmith-{}-{}-{}{}{}-{}", ToString(weights.kind), weights.run.value(),
                     cluster, cluster.empty() ? "" : "_", LeadingHexDigits(weights.sha256),
                     ToString(weights.version));
}

std::optional<NamedWeights> ParseWeightsName(std::string_view name) {
  name.remove_prefix(name.rfind('/') + 1);
  std::array<std::string_view, 5> fields;
  for (std::string_view& field : fields) {
    field = name.substr(0, name.find_first_of("-."));
    name.remove_prefix(std::min(field.size() + 1, name.size()));
  }
  const auto kind = ParseWord<WeightsKind>(fields[1]);
  const auto run = ParseWhole<uint64_t>(fields[2]);
  const auto incarnation = ParseWhole<uint64_t>(fields[4]);
  const auto step = ParseWhole<uint64_t>(name);
  if (fields[0] != "warpsmith" || !kind || !run || !incarnation || !step) return std::nullopt;
  const size_t cluster_end = fields[3].find('_');
  const std::string cluster(
      fields[3].substr(0, cluster_end == std::string::npos ? 0 : cluster_end));
  return NamedWeights{*kind, RunId(*run), {*incarnation, *step}, cluster};
}

}  // namespace warpsmith
