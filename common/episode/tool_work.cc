#include "common/episode/tool_work.h"

#include "common/episode/tool_text.h"
#include "common/model/candidates/reply.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/resized_cases.h"
#include "common/model/rewards/reward.h"
#include "common/model/tasks/plan.h"
#include "common/wire/json_reader.h"

namespace warpsmith {
namespace {

tl::unexpected<Error> Malformed(const std::string& why) {
  return Fail(ErrorCode::kInvalidInput, "invalid tool call: " + why);
}

}  // namespace

TaskQuery QueryOfTool(std::string_view name) {
  return ParseWord<TaskQuery>(name).value_or(TaskQuery::kNone);
}

Result<WantedEvaluation> ReadCall(const ToolRequest& request) {
  if (const TaskQuery query = QueryOfTool(request.name); query != TaskQuery::kNone)
    return WantedEvaluation{
        .candidate = request.name, .depth = Depth::kVerify, .compile_only = true, .query = query};
  const Result<Json> parsed = ReadJson(request.arguments);
  if (!parsed) return Malformed("the text of the arguments " + parsed.error().message);
  const Json& arguments = *parsed;
  if (!arguments.is_object()) return Malformed("the arguments are not a JSON object");
  const auto candidate = arguments.find("candidate");
  if (candidate == arguments.end() || !candidate->is_string())
    return Malformed("`candidate` must be a string with the complete source");
  const auto& source = candidate->get_ref<const std::string&>();
  WantedEvaluation wanted{.candidate = SourceInArgument(source), .depth = Depth::kVerify};
  wanted.compile_only = request.name == "compile";
  wanted.profile = request.name == "profile";
  if (wanted.profile || request.name == "measure") wanted.depth = Depth::kScreen;
  if (const auto number = arguments.find("case"); number != arguments.end()) {
    if (!number->is_number_unsigned() || *number > UINT16_MAX)
      return Malformed("`case` must be the number of a case");
    wanted.only_case = number->get<uint32_t>();
  }
  const auto index = arguments.find("index");
  const bool workspace_shows = arguments.contains("file") && index != arguments.end();
  if (request.name != "look" && !workspace_shows) return wanted;
  if (index == arguments.end() || !index->is_array() || index->empty())
    return Malformed("`index` must be an element's index, such as [0, 31]");
  for (const Json& at : *index) {
    if (!at.is_number_integer()) return Malformed("`index` must hold integers");
    wanted.look.push_back(at.get<int64_t>());
  }
  return wanted;
}

ToolCall AnswerOfCall(const ToolRequest& request, const WantedEvaluation& wanted,
                      const Evaluation& evaluation) {
  const Outcome& outcome = evaluation.outcome;
  const bool is_query = wanted.query != TaskQuery::kNone;
  const bool is_partial = wanted.compile_only || wanted.only_case != 0;
  ToolCall call{.name = request.name,
                .arguments = request.arguments,
                .result = ToolResultText(wanted, evaluation),
                .failed = is_query ? !IsCorrect(outcome) : !IsRewarded(outcome),
                .correct = !is_partial && IsCorrect(outcome),
                .inconclusive = is_partial && IsCorrect(outcome)};
  if (wanted.depth != Depth::kVerify) {
    call.speedup = SpeedupOf(outcome);
    call.over_faster = SpeedupOverFaster(call.speedup, SpeedupOverCompile(outcome));
  }
  call.cheated = IsCheat(outcome);
  if (call.correct) call.language = IsPythonForm(evaluation.form) ? "python" : "cuda";
  if (const ResizedCases* resized = ResizedTimings(outcome)) {
    call.resized_to = ResizedSizesText(*resized);
    call.resized_speedup = resized->speedup;
  }
  return call;
}

}  // namespace warpsmith
