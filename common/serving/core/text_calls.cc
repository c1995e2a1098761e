#include "common/serving/core/text_calls.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/model/candidates/reply.h"
#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

// A parser that works also returns a malformed call as text, so one such call proves nothing.
constexpr int kUnparsedCallsOfAFault = 4;
constexpr std::string_view kCallTag = "<tool_call>";
// Models that do not write their calls in JSON put the tool's name after one of these.
constexpr auto kToolNamePrefixes = std::to_array<std::string_view>(
    {"<function=", "invoke name=\"", kCallTag, "<|tool_call>call:", "functions.", "[TOOL_CALLS]",
     "<｜tool▁sep｜>", "<｜tool▁call▁begin｜>"});

// Reads the JSON after `<tool_call>`, or else the JSON that is the whole answer.
std::optional<TextCall> JsonCallIn(std::string_view answer, std::span<const std::string> tools) {
  std::string_view prose;
  if (const size_t tag = answer.find(kCallTag); tag != std::string_view::npos) {
    prose = answer.substr(0, tag);
    answer.remove_prefix(tag + kCallTag.size());
    answer = answer.substr(0, answer.find("</tool_call>"));
  }
  const Json parsed = ParseServerJson(answer);
  const Json& call = parsed.is_array() && !parsed.empty() ? parsed.front() : parsed;
  const std::string name = TextIn(call, "name");
  const Json* arguments = Member(call, "arguments", Json::value_t::object);
  if (arguments == nullptr) arguments = Member(call, "parameters", Json::value_t::object);
  if (arguments == nullptr || std::ranges::count(tools, name) == 0) return std::nullopt;
  ToolRequest request{name, JsonLine(*arguments)};
  const Json function{{"name", name}, {"arguments", request.arguments}};
  const Json message{{"role", "assistant"},
                     {"content", prose},
                     {"tool_calls", Json::array({{{"type", "function"}, {"function", function}}})}};
  return TextCall{std::move(request), JsonLine(message)};
}

}  // namespace

std::optional<TextCall> FindTextCall(std::string_view reply, std::span<const std::string> tools) {
  const std::string_view answer = WithoutReasoning(reply);
  if (auto call = JsonCallIn(answer, tools)) return call;
  for (const std::string& tool : tools)
    for (const std::string_view prefix : kToolNamePrefixes)
      if (answer.find(std::string(prefix) + tool) != std::string_view::npos) return TextCall();
  return std::nullopt;
}

Result<bool> ToolParserCheck::BlameServer() {
  if (has_parsed_) return false;
  if (++unparsed_ < kUnparsedCallsOfAFault) return true;
  return Fail(ErrorCode::kInvalidInput, std::string(kProblem));
}

}  // namespace warpsmith
