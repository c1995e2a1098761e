#include "policy/agent/core/agent_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/serving/core/reply_json.h"
#include "common/wire/json_reader.h"
#include "policy/agent/core/request_filter.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxAgentRequestFields = 256;  // Forwarding a field searches all others.
constexpr size_t kMaxTranscriptBytes = 64 << 10;
constexpr Dialect kMessagesDialect{"messages", "/messages", ModelApi::kMessages};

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
      AppendText(message, role == "system" || role == "developer" ? request.system : request.news);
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

Result<AgentRequest> ReadAgentRequest(ModelApi api, std::string_view body, bool trains,
                                      bool drops_media) {
  const Result<Json> parsed = ReadJson(body);
  if (!parsed) return Fail(ErrorCode::kInvalidInput, "the body " + parsed.error().message);
  const Json& json = *parsed;
  const char* history = api == ModelApi::kResponses ? "input" : "messages";
  if (!json.is_object() || !json.contains(history) || json[history].empty())
    return Fail(ErrorCode::kInvalidInput, fmt::format("send a JSON object with `{}`", history));
  if (json.size() > kMaxAgentRequestFields)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("a request may have {} fields", kMaxAgentRequestFields));
  if (CountIn(json, "n") > 1) return Fail(ErrorCode::kInvalidInput, "`n` must be 1");
  if (!TextIn(json, "previous_response_id").empty())
    return Fail(ErrorCode::kInvalidInput, "no response is stored: send the whole conversation");
  Json fields = Json::object();
  for (const auto& field : json.items())
    if (!field.value().is_null() && IsForwardedField(field.key(), trains))
      fields[field.key()] = field.value();
  ContentFilter filter{.api = api, .drops_media = trains || drops_media};
  RETURN_IF_ERROR(filter.Apply(fields));
  if (trains) RETURN_IF_ERROR(AllowOnlyFreeDecoding(fields));
  AgentRequest request{
      .fields = JsonLine(fields),
      .streams = json.value("stream", Json()) == true,
      .asks_for_usage = ObjectIn(json, "stream_options").value("include_usage", Json()) == true,
      .has_media = filter.has_media};
  for (const char* limit : {"max_tokens", "max_completion_tokens", "max_output_tokens"})
    request.max_tokens = std::max(request.max_tokens, CountIn(json, limit));
  ReadTranscript(fields, json[history], request);
  if (const Json* tools = Member(fields, "tools", Json::value_t::array))
    for (const Json& tool : *tools) {
      const Json* function = Member(tool, "function", Json::value_t::object);
      if (std::string name = TextIn(function != nullptr ? *function : tool, "name"); !name.empty())
        request.tools.push_back(std::move(name));
    }
  return request;
}

}  // namespace warpsmith
