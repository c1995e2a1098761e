#include "tools/warpsmith/score/records.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/resized_cases.h"
#include "common/model/outcomes/unsupported.h"
#include "common/runtime/sha256.h"
#include "tools/warpsmith/evaluation/answer_names.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxSlugBytes = 60;

}  // namespace

AnswerVerdict AnswerVerdict::Of(const Outcome& judged, std::string device_name) {
  constexpr size_t kMaxMessageBytes = 400;
  AnswerVerdict verdict{.message = Describe(judged).substr(0, kMaxMessageBytes),
                        .cause = CauseOf(judged),
                        .device = std::move(device_name)};
  verdict.unsupported = MeetsALimit(judged);
  verdict.remedy = RemedyFor(judged);
  verdict.compile_timeout = IsCompileTimeout(judged);
  if (IsRewarded(judged) && !verdict.unsupported) verdict.outcome = OutcomeName(judged);
  if (const auto* failure = std::get_if<Infrastructure>(&judged))
    verdict.bad_task = failure->kind == InfrastructureKind::kBadTask;
  const auto* timed = std::get_if<Correct>(&judged);
  if (timed == nullptr) return verdict;
  verdict.speedups["eager"] = timed->speedup;
  if (ResizedTimings(judged) != nullptr) {
    verdict.resized = true;
    return verdict;
  }
  for (const std::string_view baseline : kCompiledBaselines)
    if (const double speedup = SpeedupOver(*timed, baseline); speedup > 0)
      verdict.speedups[std::string(baseline)] = speedup;
  for (const MissingBaseline& missing : timed->missing)
    verdict.missing_why[missing.baseline] = missing.why.substr(0, kMaxMessageBytes);
  return verdict;
}

AnswerVerdict AnswerVerdict::Of(const Evaluation& evaluation) {
  AnswerVerdict verdict = Of(evaluation.outcome, evaluation.device.name);
  verdict.direct = evaluation.host_code == HostCode::kDirect;
  return verdict;
}

std::vector<std::string> ScoreProblem::Names() const {
  std::vector<std::string> names = AnswerNames(id, {level});
  if (file.empty()) return names;
  // The id may have lost a part of the file's name.
  for (std::string& name : AnswerNames(TaskId(level + "/" + file.stem().string()), {level}))
    names.push_back(std::move(name));
  return names;
}

bool ScoreProblem::MarkIfBadTask() {
  if (!usable()) return false;
  for (const ScoreAnswer& answer : answers)
    for (const AnswerTurn& turn : answer.turns)
      if (turn.verdict.bad_task) {
        unusable = turn.verdict.message;
        return true;
      }
  return false;
}

std::vector<Protocol> ProtocolsOf(const ScoreSheet& sheet) {
  std::vector<Protocol> protocols;
  for (const ScoreProblem& problem : sheet.problems)
    if (problem.usable() && std::ranges::count(protocols, problem.task->protocol) == 0)
      protocols.push_back(problem.task->protocol);
  return protocols;
}

std::string ScoreSlug(std::string text) {
  std::ranges::replace_if(
      text, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-'; }, '_');
  text = text.substr(std::min(text.find_first_not_of("_-"), text.size()), kMaxSlugBytes);
  return text.empty() ? "unnamed" : text;
}

std::string ScoreName(const std::string& text) {
  constexpr size_t kHashDigits = 8;
  const bool ascii = std::ranges::all_of(text, [](unsigned char c) { return c < 0x80; });
  if (ascii && text.size() <= kMaxSlugBytes) return ScoreSlug(text);
  return ScoreSlug(text).substr(0, kMaxSlugBytes - kHashDigits - 1) + "-" +
         Sha256Hex(text).substr(0, kHashDigits);
}

}  // namespace warpsmith
