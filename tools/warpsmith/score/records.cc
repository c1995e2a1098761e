#include "tools/warpsmith/score/records.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "common/model/baselines.h"
#include "common/model/outcome.h"

namespace warpsmith {

AnswerVerdict AnswerVerdict::Of(const Outcome& judged, std::string device_name) {
  constexpr size_t kMaxMessageBytes = 400;
  AnswerVerdict verdict{.message = Describe(judged).substr(0, kMaxMessageBytes),
                        .device = std::move(device_name)};
  if (IsRewarded(judged)) verdict.outcome = OutcomeName(judged);
  if (const auto* failure = std::get_if<Infrastructure>(&judged))
    verdict.bad_task = failure->kind == InfrastructureKind::kBadTask;
  const auto* timed = std::get_if<Correct>(&judged);
  if (timed == nullptr) return verdict;
  verdict.speedups["eager"] = timed->speedup;
  for (const std::string_view baseline : kCompiledBaselines)
    if (const double speedup = SpeedupOver(*timed, baseline); speedup > 0)
      verdict.speedups[std::string(baseline)] = speedup;
  for (const MissingBaseline& missing : timed->missing)
    verdict.missing_why[missing.baseline] = missing.why.substr(0, kMaxMessageBytes);
  return verdict;
}

std::string ScoreSlug(std::string text) {
  constexpr size_t kMaxSlugBytes = 60;
  std::ranges::replace_if(
      text, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-'; }, '_');
  text = text.substr(std::min(text.find_first_not_of("_-"), text.size()), kMaxSlugBytes);
  return text.empty() ? "unnamed" : text;
}

}  // namespace warpsmith
