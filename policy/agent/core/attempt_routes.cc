#include "policy/agent/core/attempt_routes.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/episode/tool_work.h"
#include "common/serving/core/reply_json.h"
#include "common/wire/from_json.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxAttemptSourceBytes = 1 << 20;
constexpr size_t kMaxAttemptLabelBytes = 200;
constexpr size_t kMaxShownDimensions = 16;

tl::unexpected<Error> UnreadableAttemptReply() {
  return Fail(ErrorCode::kCorrupt, "the episode's endpoint sent an invalid reply");
}

}  // namespace

std::string EncodeWorkspaceState(const WorkspaceRules& rules, const AttemptLog& attempts) {
  return JsonLine(Json{{"main_file", rules.main_file},
                       {"evaluations", rules.evaluations},
                       {"cases", rules.cases},
                       {"attempts", ToJson(attempts.calls())}});
}

Result<WorkspaceState> DecodeWorkspaceState(std::string_view body) {
  const Json json = ParseServerJson(body);
  std::vector<ToolCall> calls;
  if (!json.contains("attempts") || !FromJson(json["attempts"], calls))
    return UnreadableAttemptReply();
  WorkspaceState state{{TextIn(json, "main_file"), CountIn(json, "evaluations"),
                        static_cast<uint32_t>(CountIn(json, "cases"))},
                       {}};
  for (const ToolCall& call : calls) state.attempts.Add(call);
  return state;
}

Result<ToolRequest> ReadAttemptRequest(const std::string& command, std::string_view body,
                                       const WorkspaceRules& rules) {
  const Json json = ParseServerJson(body);
  const std::string candidate = TextIn(json, "candidate");
  if (candidate.empty() || candidate.size() > kMaxAttemptSourceBytes)
    return Fail(ErrorCode::kInvalidInput, "the candidate is empty, or larger than 1 MiB");
  ASSIGN_OR_RETURN(const WantedEvaluation wanted, ReadCall({command, std::string(body)}));
  if (wanted.only_case > rules.cases)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("--case: write a number from 1 to {}, as in AGENTS.md", rules.cases));
  AttemptOptions options{TextIn(json, "file"), TextIn(json, "label"), wanted.only_case,
                         wanted.look};
  if (std::max(options.file.size(), options.label.size()) > kMaxAttemptLabelBytes ||
      options.look.size() > kMaxShownDimensions)
    return Fail(ErrorCode::kInvalidInput, "the file's name, the sweep or the index is too long");
  return EvaluationRequest(command, candidate, options);
}

std::string EncodeAttemptResult(const ToolCall& call, const WorkspaceRules& rules,
                                const AttemptLog& attempts) {
  const bool passed = call.correct || call.inconclusive;
  // An agent that calls the route itself reads the last three members.
  return JsonLine(
      Json{{"call", ToJson(call)},
           {"status", call.failed ? ExitStatus(ErrorCode::kUnavailable) : int{!passed}},
           {"text", fmt::format("{}\n{}\n", call.result, StandingLine(rules, attempts))},
           {"log", attempts.text()},
           {"best", attempts.best() ? attempts.best()->source : ""}});
}

Result<AttemptResult> DecodeAttemptResult(std::string_view body) {
  const Json json = ParseServerJson(body);
  AttemptResult result{.status = static_cast<int>(CountIn(json, "status"))};
  if (!json.contains("call") || !FromJson(json["call"], result.call))
    return UnreadableAttemptReply();
  return result;
}

std::string StandingLine(const WorkspaceRules& rules, const AttemptLog& attempts) {
  if (rules.evaluations == 0) return attempts.Standing();
  return fmt::format("{} Evaluations left: {}.", attempts.Standing(),
                     std::max<int64_t>(rules.evaluations - attempts.used(), 0));
}

}  // namespace warpsmith
