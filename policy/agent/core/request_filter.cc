// An unknown field passes unless its name suggests a model, a price, an address, a file or code. A
// trained model gets only the conversation and the tools. Only the headers of the provider's
// protocol pass, such as anthropic-beta. A link to an image or file becomes a note that it was left
// out. So does an inline image for a trained model, or after one failed request with an image. A
// request without a token limit gets none, unless the run sets `max_tokens` or the model is trained
// or embedded. An agent in training may not force a tool call, because constrained decoding changes
// the log-probabilities.
#include "policy/agent/core/request_filter.h"

#include <algorithm>
#include <cctype>
#include <initializer_list>
#include <utility>

#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

using Words = std::initializer_list<std::string_view>;

bool IsAmong(std::string_view word, Words words) { return std::ranges::count(words, word) > 0; }

bool StartsWithAny(std::string_view word, Words starts) {
  return std::ranges::any_of(starts, [&](std::string_view one) { return word.starts_with(one); });
}

bool HasAnyPart(std::string_view word, Words parts) {
  return std::ranges::any_of(
      parts, [&](std::string_view part) { return word.find(part) != std::string_view::npos; });
}

// A tool of an unknown type may be a hosted one.
bool RunsOnTheClient(const Json& tool) {
  const std::string type = TextIn(tool, "type");
  if (type == "shell")
    return !tool.contains("environment") || TextIn(tool["environment"], "type") == "local";
  return IsAmong(type, {"", "function", "custom", "namespace", "local_shell", "apply_patch"}) ||
         StartsWithAny(type, {"tool_search", "bash_", "text_editor_", "memory_"});
}

void RemoveHostedTools(Json& owner) {
  if (Member(owner, "tools", Json::value_t::array) == nullptr) return;
  Json kept = Json::array();
  for (Json& tool : owner["tools"]) {
    if (!RunsOnTheClient(tool)) continue;
    RemoveHostedTools(tool);
    kept.push_back(std::move(tool));
  }
  owner["tools"] = std::move(kept);
}

enum class MediaKind : uint8_t { kNone, kInline, kRemote };

// Returns the most remote source that the value of a media part's member names.
MediaKind KindOfMember(std::string_view key, const Json& value) {
  if (value.is_null()) return MediaKind::kNone;
  if (IsAmong(key, {"file_id", "uuid"})) return MediaKind::kRemote;
  if (!key.ends_with("url") && !IsAmong(key, {"source", "file", "file_data", "input_audio"}))
    return MediaKind::kNone;
  if (value.is_string())
    return key == "file_data" || value.get_ref<const std::string&>().starts_with("data:")
               ? MediaKind::kInline
               : MediaKind::kRemote;
  if (!value.is_object()) return MediaKind::kRemote;
  MediaKind kind = value.contains("data") ? MediaKind::kInline : MediaKind::kNone;
  for (const auto& member : value.items())
    kind =
        std::max(kind, member.value().is_structured() ? MediaKind::kRemote
                                                      : KindOfMember(member.key(), member.value()));
  return kind == MediaKind::kNone ? MediaKind::kRemote : kind;
}

Status FilterContent(Json& json, ContentFilter& filter) {
  if (json.is_array())
    for (Json& item : json) RETURN_IF_ERROR(FilterContent(item, filter));
  if (!json.is_object()) return {};
  const std::string type = TextIn(json, "type");
  if (type == "item_reference")
    return Fail(ErrorCode::kInvalidInput, "no item is stored: send the whole conversation");
  MediaKind kind = MediaKind::kNone;
  for (const auto& member : json.items())
    kind = std::max(kind, KindOfMember(member.key(), member.value()));
  if (kind == MediaKind::kRemote || (kind == MediaKind::kInline && filter.drops_media)) {
    json = {
        {"type", filter.api == ModelApi::kResponses ? "input_text" : "text"},
        {"text", kind == MediaKind::kRemote
                     ? "[A linked file was left out, because the server may not fetch it.]"
                     : "[An image or a file was left out, because this model reads only text.]"}};
    return {};
  }
  filter.has_media |= kind == MediaKind::kInline;
  RemoveHostedTools(json);
  for (auto&& member : json.items()) {
    const bool is_data =
        IsAmong(member.key(), {"tools", "arguments", "action", "annotations", "citations"}) ||
        (member.key() == "input" && type.ends_with("tool_use")) ||
        KindOfMember(member.key(), member.value()) != MediaKind::kNone;
    if (!is_data) RETURN_IF_ERROR(FilterContent(member.value(), filter));
  }
  return {};
}

}  // namespace

bool IsForwardedField(std::string_view field, bool trains) {
  if (trains)
    return IsAmong(field, {"messages", "tools", "tool_choice", "stop", "reasoning_effort"});
  // The run or the endpoint sets these.
  if (IsAmong(field, {"stream", "n", "seed", "store", "max_tokens", "max_completion_tokens",
                      "max_output_tokens"}))
    return false;
  // These cost more, keep state on the server, or run tools there.
  if (IsAmong(field, {"service_tier", "speed", "inference_geo", "priority", "best_of", "audio",
                      "modalities", "background", "conversation", "prompt", "container", "plugins",
                      "provider", "route", "echo", "rid"}))
    return false;
  // Model servers and proxies have many extensions that name a model, an address, a file or code.
  return !HasAnyPart(
      field, {"model",  "lora",    "fallback", "url",       "host",  "path",      "api_",  "header",
              "mcp",    "search",  "template", "processor", "kv_",   "bootstrap", "xargs", "extra",
              "custom", "return_", "logprobs", "session",   "data_", "mock"});
}

std::vector<std::string> ForwardedHeaders(std::vector<std::string> lines) {
  std::erase_if(lines, [](std::string line) {
    std::ranges::transform(line, line.begin(), [](unsigned char c) { return std::tolower(c); });
    return !StartsWithAny(
        line, {"anthropic-version:", "anthropic-beta:", "openai-beta:", "x-openai-", "x-codex-",
               "x-claude-code-", "x-reasoning-", "originator:", "session-id:", "thread-id:",
               "user-agent:", "x-app:", "x-client-request-id:", "x-request-id:", "request-id:"});
  });
  return lines;
}

Status ContentFilter::Apply(Json& fields) {
  RemoveHostedTools(fields);
  for (const char* field : {"messages", "input", "system", "instructions"})
    if (fields.contains(field)) RETURN_IF_ERROR(FilterContent(fields[field], *this));
  return {};
}

}  // namespace warpsmith
