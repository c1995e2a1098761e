#include "common/serving/core/refusal.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>

#include "common/base/utf8.h"
#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxRefusalLength = 400;

bool ContainsAny(std::string_view text, std::initializer_list<std::string_view> phrases) {
  return std::ranges::any_of(
      phrases, [&](std::string_view phrase) { return text.find(phrase) != text.npos; });
}

// Formats one of pydantic's validation errors, as in "body.seed: Extra inputs are not permitted".
std::string ValidationError(const Json& error) {
  std::string location;
  if (const Json* path = Member(error, "loc", Json::value_t::array))
    for (const Json& step : *path)
      location += (location.empty() ? "" : ".") +
                  (step.is_string() ? step.get<std::string>() : JsonLine(step));
  return (location.empty() ? "" : location + ": ") + TextIn(error, "msg");
}

std::string ErrorMessageIn(const Json& json) {
  if (json.is_string()) return json.get<std::string>();
  if (json.is_array()) {
    std::string joined;
    for (const Json& item : json)
      if (const std::string message = ErrorMessageIn(item); !message.empty())
        joined += (joined.empty() ? "" : "; ") + message;
    return joined;
  }
  if (!json.is_object()) return "";
  if (json.contains("msg")) return ValidationError(json);
  for (const char* name : {"error", "message", "error_message", "detail"})
    if (const auto found = json.find(name); found != json.end())
      if (std::string message = ErrorMessageIn(*found); !message.empty()) return message;
  return "";
}

}  // namespace

std::string RefusalText(std::string_view body) {
  const std::string text = ErrorMessageIn(ParseServerJson(body));
  if (text.size() <= kMaxRefusalLength) return text;
  return std::string(Utf8Prefix(text, kMaxRefusalLength)) + "...";
}

bool IsUnknownAdapter(std::string_view body) {
  return ContainsAny(body,
                     {"LoRA adapter that has never been loaded", "LoRA adapters are not loaded",
                      "Failed to implicitly load LoRA adapter"});
}

bool IsPausedRefusal(int status, std::string_view body) {
  return status == 503 && ContainsAny(body, {"is paused"});
}

// These phrases are OpenAI's, Anthropic's and Gemini's.
bool IsOutOfQuota(std::string_view body) {
  return ContainsAny(body, {"insufficient_quota", "credit balance is too low", "RequestsPerDay"});
}

// These phrases are those of OpenAI, Anthropic, Gemini, vLLM, SGLang and llama.cpp.
bool IsContextOverflow(std::string_view body) {
  return ContainsAny(body, {"context_length_exceeded", "context length", "context window",
                            "prompt is too long", "context size", "maximum model length",
                            "exceeds the maximum number of tokens", "exceed context limit"});
}

// These phrases are those of OpenAI, Azure, Anthropic, DeepSeek and Alibaba.
bool IsContentRefusal(std::string_view body) {
  return ContainsAny(body,
                     {"policy_violation", "usage policy", "bio_policy", "content_filter",
                      "content filtering policy", "Content Exists Risk", "data_inspection_failed"});
}

bool ExceedsRateLimitAlone(std::string_view body) {
  return ContainsAny(body, {"Request too large for"});
}

int StatusOfErrorObject(std::string_view error) {
  const int64_t code = CountIn(ParseServerJson(error), "code");
  if (code >= 400 && code < 600) return static_cast<int>(code);
  if (ContainsAny(error, {"overloaded"})) return 529;
  if (ContainsAny(error, {"rate_limit", "insufficient_quota"})) return 429;
  const bool blames_request = ContainsAny(error, {"invalid_request_error", "invalid_prompt"}) ||
                              IsContextOverflow(error) || IsContentRefusal(error);
  return blames_request ? 400 : 500;
}

// Mistral rejects `stream_options`, and OpenAI streams some models only for verified accounts.
StreamSupport StreamSupportShownBy(int status, std::string_view body) {
  if (status != 400 && status != 422) return StreamSupport::kWithUsage;
  const std::string message = " " + ErrorMessageIn(ParseServerJson(body));
  if (ContainsAny(message, {"stream_options", "include_usage"}))
    return StreamSupport::kWithoutUsage;
  return ContainsAny(message, {" stream", "Stream", "`stream", "'stream", "\"stream", ".stream"})
             ? StreamSupport::kNone
             : StreamSupport::kWithUsage;
}

bool IsUnflushedCache(std::string_view body) {
  return ContainsAny(body, {"Weights were updated, but the cache was not flushed"});
}

std::string RejectedFieldAdvice(const Dialect& dialect, std::string_view message) {
  if (ContainsAny(message, {"tool choice requires", "tool parsing is disabled"}))
    return "Start vLLM with --enable-auto-tool-choice and a --tool-call-parser.";
  if (!ContainsAny(message, {"Unsupported", "Unrecognized", "Unknown name", "Unknown parameter",
                             "Extra inputs", "cannot both be specified", "is deprecated"}))
    return "";
  for (const std::string_view field : OptionalFields(dialect))
    if (ContainsAny(message, {field}))
      return fmt::format("The model's entry in the model list can `omit` or `rename` {}.", field);
  return "";
}

}  // namespace warpsmith
