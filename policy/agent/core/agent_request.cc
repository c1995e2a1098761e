#include "policy/agent/core/agent_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <vector>

#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxTranscriptBytes = 64 << 10;
constexpr Dialect kMessagesDialect{"messages", "/messages", ModelApi::kMessages};

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

bool IsForwarded(ModelApi api, std::string_view field, bool trains) {
  if (IsOneOf(field, {"tools", "tool_choice"})) return true;
  if (IsOneOf(field, {"temperature", "top_p"})) return !trains;
  if (api == ModelApi::kResponses)
    return IsOneOf(field, {"input", "instructions", "parallel_tool_calls", "reasoning", "include",
                           "text", "prompt_cache_key"});
  if (api == ModelApi::kMessages)
    return IsOneOf(field, {"messages", "system", "thinking", "output_config", "stop_sequences",
                           "context_management"});
  return IsOneOf(field, {"messages", "stop", "reasoning_effort"}) ||
         (!trains && IsOneOf(field, {"parallel_tool_calls", "response_format"}));
}

// Walks the messages or the tools, without their JSON schemas and the arguments of calls.
Status CheckOnlyText(const Json& json) {
  if (!json.is_structured()) return {};
  const auto refuse = [](std::string_view what) {
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("`{}` is not supported: this endpoint takes only text and the agent's "
                            "own tools",
                            what.substr(0, 64)));
  };
  const std::string type = TextIn(json, "type");
  if (!IsOneOf(type, {"",
                      "text",
                      "input_text",
                      "output_text",
                      "refusal",
                      "message",
                      "ephemeral",
                      "thinking",
                      "redacted_thinking",
                      "reasoning",
                      "reasoning_text",
                      "summary_text",
                      "reasoning.text",
                      "reasoning.summary",
                      "reasoning.encrypted",
                      "function",
                      "custom",
                      "namespace",
                      "function_call",
                      "function_call_output",
                      "custom_tool_call",
                      "custom_tool_call_output",
                      "tool_use",
                      "tool_result",
                      "direct",
                      "tool_search",
                      "tool_search_call",
                      "tool_search_output"}))
    return refuse(type);
  for (const auto& item : json.items()) {
    const std::string& key = item.key();
    if (key.ends_with("url") || IsOneOf(key, {"source", "file", "file_id", "uuid"}))
      return refuse(key);
    const bool is_data = IsOneOf(key, {"parameters", "input_schema", "format", "arguments"}) ||
                         (key == "input" && type == "tool_use");
    if (!is_data) RETURN_IF_ERROR(CheckOnlyText(item.value()));
  }
  return {};
}

Status AllowOnlyFreeDecoding(Json& fields) {
  const Json choice = fields.value("tool_choice", Json("auto"));
  if (choice != "auto" && choice != "none")
    return Fail(ErrorCode::kInvalidInput, R"(a trained model needs tool_choice "auto" or "none")");
  if (Member(fields, "tools", Json::value_t::array) != nullptr)
    for (Json& tool : fields["tools"])
      if (Member(tool, "function", Json::value_t::object) != nullptr)
        tool["function"].erase("strict");
  return {};
}

void AppendText(const Json& part, std::string& text) {
  if (part.is_string()) text += (text.empty() ? "" : "\n") + part.get<std::string>();
  if (part.is_array())
    for (const Json& one : part) AppendText(one, text);
  if (part.is_object())
    for (const char* member : {"text", "content", "output"})
      if (part.contains(member)) AppendText(part[member], text);
}

std::string CutInTheMiddle(const std::string& text) {
  if (text.size() <= kMaxTranscriptBytes) return text;
  const size_t half = kMaxTranscriptBytes / 2;
  const std::string cut = text.substr(0, half) + "\n...\n" + text.substr(text.size() - half);
  return ParseJsonOrThrow(JsonLine(cut)).get<std::string>();  // This repairs the split characters.
}

void ReadTranscript(const Json& fields, const Json& history, AgentRequest& request) {
  for (const char* member : {"system", "instructions"})
    if (fields.contains(member)) AppendText(fields[member], request.system);
  for (const Json& message : history) {
    const std::string role = TextIn(message, "role");
    if (role == "assistant" || TextIn(message, "type").ends_with("_call"))
      request.news.clear();
    else
      AppendText(message, IsOneOf(role, {"system", "developer"}) ? request.system : request.news);
  }
  request.system = CutInTheMiddle(request.system);
  request.news = CutInTheMiddle(request.news);
}

}  // namespace

const Dialect& DialectForAgent(ModelApi api, const Dialect& listed) {
  if (api == listed.api) return listed;
  if (api == ModelApi::kMessages) return kMessagesDialect;
  return *FindDialect(api == ModelApi::kResponses ? "responses" : "openai");
}

Result<AgentRequest> ReadAgentRequest(ModelApi api, std::string_view body, bool trains) {
  const Json json = ParseServerJson(body);
  const char* history = api == ModelApi::kResponses ? "input" : "messages";
  if (!json.is_object() || !json.contains(history) || json[history].empty())
    return Fail(ErrorCode::kInvalidInput, fmt::format("send a JSON object with `{}`", history));
  if (CountIn(json, "n") > 1) return Fail(ErrorCode::kInvalidInput, "`n` must be 1");
  if (!TextIn(json, "previous_response_id").empty())
    return Fail(ErrorCode::kInvalidInput, "no response is stored: send the whole conversation");
  Json fields = Json::object();
  for (const auto& field : json.items())
    if (!field.value().is_null() && IsForwarded(api, field.key(), trains))
      fields[field.key()] = field.value();
  for (const char* field : {history, "system", "instructions", "tools"})
    if (fields.contains(field)) RETURN_IF_ERROR(CheckOnlyText(fields[field]));
  if (trains) RETURN_IF_ERROR(AllowOnlyFreeDecoding(fields));
  AgentRequest request{.fields = JsonLine(fields), .streams = json.value("stream", Json()) == true};
  for (const char* limit : {"max_tokens", "max_completion_tokens", "max_output_tokens"})
    request.max_tokens = std::max(request.max_tokens, CountIn(json, limit));
  ReadTranscript(fields, json[history], request);
  return request;
}

}  // namespace warpsmith
