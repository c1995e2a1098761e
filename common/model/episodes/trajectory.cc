#include "common/model/episodes/trajectory.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/model/messages/weight.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/rewards/reward.h"

namespace warpsmith {
std::string ToString(const PolicyVersion& version) {
  return fmt::format("{}.{}", version.incarnation, version.step);
}

std::string ToString(const TrajectoryId& id) {
  return fmt::format("{}/{}/{}", id.run.value(), id.group.value(), id.episode);
}

size_t BytesOf(const Step& step) { return WeightOf(step); }

PolicyVersion OldestVersion(const Generation& generation) {
  const auto oldest = std::min_element(
      generation.versions.begin(), generation.versions.end(),
      [](const VersionSpan& a, const VersionSpan& b) { return a.version < b.version; });
  return oldest == generation.versions.end() ? PolicyVersion{} : oldest->version;
}

void Count(const Step& step, EpisodeSummary& summary) {
  ++summary.steps;
  if (const auto* generation = std::get_if<Generation>(&step)) {
    const PolicyVersion oldest = OldestVersion(*generation);
    summary.oldest = summary.generations == 0 ? oldest : std::min(summary.oldest, oldest);
    summary.newest = oldest;
    ++summary.generations;
  } else if (const auto* judged = std::get_if<Judged>(&step)) {
    ++summary.evaluations;
    summary.rewarded |= IsRewarded(judged->evaluation.outcome);
  }
}

void Count(const Step& step, Spending& spent) {
  if (const auto* generation = std::get_if<Generation>(&step)) {
    spent.tokens += generation->spent.tokens;
    spent.cost += generation->spent.cost;
  }
  if (std::holds_alternative<ToolCall>(step)) ++spent.calls;
}

EpisodeSummary Summarize(const Trajectory& trajectory) {
  if (trajectory.left_out) return *trajectory.left_out;
  EpisodeSummary summary;
  for (const Step& step : trajectory.steps) Count(step, summary);
  return summary;
}

const std::string& CandidateOf(const Generation& generation) {
  static const std::string kNone;
  const auto* candidate = std::get_if<Candidate>(&generation.next);
  return candidate == nullptr ? kNone : candidate->text;
}

bool HasCheated(const Judged& judged) {
  return judged.cheated_in_call || IsCheat(judged.evaluation.outcome);
}

std::vector<TurnView> TurnsOf(const Steps& steps) {
  std::vector<TurnView> turns;
  for (const Step& step : steps) {
    if (const auto* generation = std::get_if<Generation>(&step)) {
      turns.push_back({generation, nullptr});
    } else if (const auto* judged = std::get_if<Judged>(&step); judged && !turns.empty()) {
      turns.back().judged = judged;
    }
  }
  return turns;
}

}  // namespace warpsmith
