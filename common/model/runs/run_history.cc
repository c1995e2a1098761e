#include "common/model/runs/run_history.h"

#include <algorithm>

#include "common/base/parse.h"

namespace warpsmith {

std::optional<PolicyVersion> ParseVersion(std::string_view text) {
  const size_t dot = std::min(text.find('.'), text.size());
  const auto incarnation = ParseWhole<uint64_t>(text.substr(0, dot));
  const auto step = ParseWhole<uint64_t>(text.substr(std::min(dot + 1, text.size())));
  if (!incarnation || !step) return std::nullopt;
  return PolicyVersion{*incarnation, *step};
}

const RunHistory* FindRunHistory(const ClusterFacts& facts, RunId run) {
  const auto found = std::ranges::find(facts.runs, run, &RunHistory::run);
  return found == facts.runs.end() ? nullptr : &*found;
}

CheckpointStanding StandingOfCheckpoint(const ClusterFacts& facts, RunId run,
                                        const PolicyVersion& version) {
  const RunHistory* history = FindRunHistory(facts, run);
  if (history == nullptr || version.incarnation >= facts.restored_below)
    return CheckpointStanding::kUsable;
  const auto& recorded = history->recorded;
  const auto last = std::ranges::find(recorded, version.incarnation, &PolicyVersion::incarnation);
  if (last == recorded.end()) return CheckpointStanding::kLost;
  if (version.step <= last->step) return CheckpointStanding::kUsable;
  return *last == recorded.back() ? CheckpointStanding::kUnreported : CheckpointStanding::kLost;
}

bool IsWithin(const TrainingWatermark& watermark, const RunHistory& history) {
  return watermark.below <= history.end_seq &&
         std::ranges::all_of(watermark.exceptions,
                             [&](uint64_t seq) { return seq < history.end_seq; });
}

}  // namespace warpsmith
