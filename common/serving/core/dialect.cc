#include "common/serving/core/dialect.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>

#include "common/base/parse.h"
#include "common/serving/core/refusal.h"
#include "common/serving/core/reply_json.h"
#include "common/serving/core/responses_api.h"
#include "common/serving/core/tool_messages.h"
#include "common/serving/core/usage_report.h"
#include "common/wire/json.h"
#include "common/wire/json_reader.h"

namespace warpsmith {
namespace {

constexpr std::array kDialects = {
    Dialect{"openai", "/chat/completions"},
    Dialect{"responses", "/responses", ModelApi::kResponses},
    Dialect{"completions", "/completions", ModelApi::kCompletions},
    Dialect{"vllm", "/chat/completions", ModelApi::kChat,
            R"("logprobs": true, "return_token_ids": true)", "/weight_info", "model", "/v1"},
    Dialect{"sglang", "/chat/completions", ModelApi::kChat,
            R"("logprobs": true, "return_token_ids": true)", "/model_info", "lora_path"},
    Dialect{"llama.cpp", "/chat/completions", ModelApi::kChat,
            R"("logprobs": true, "top_logprobs": 1)"},
};

constexpr int32_t kMostId = 4'000'000;
// A chunk per token would cost vLLM's front end and the worker far more than the whole reply.
constexpr int kTokensPerExactChunk = 256;

// Empty where one of them is no token's id.
std::vector<int32_t> IdsIn(const Json& json, const char* name) {
  std::vector<int32_t> ids;
  const Json* list = Member(json, name, Json::value_t::array);
  if (list == nullptr) return ids;
  for (const Json& id : *list) {
    if (!id.is_number_integer() || id < 0 || id >= kMostId) return {};
    ids.push_back(id.get<int32_t>());
  }
  return ids;
}

// Of the chosen tokens: {"content": [{"id": 7, "logprob": -0.1}]}, the ids by llama.cpp only.
// A completion has {"token_logprobs": [-0.1]}.
void ReadLogProbs(const Json& choice, ModelReply& reply) {
  const Json* logprobs = Member(choice, "logprobs", Json::value_t::object);
  if (const Json* plain =
          logprobs ? Member(*logprobs, "token_logprobs", Json::value_t::array) : nullptr)
    for (const Json& value : *plain)
      reply.log_probs.push_back(value.is_number() ? value.get<float>()
                                                  : std::numeric_limits<float>::quiet_NaN());
  const Json* content = logprobs ? Member(*logprobs, "content", Json::value_t::array) : nullptr;
  if (content == nullptr) return;
  std::vector<int32_t> ids;
  for (const Json& token : *content) {
    const auto found = token.is_object() ? token.find("logprob") : token.end();
    const bool readable = token.is_object() && found != token.end() && found->is_number();
    reply.log_probs.push_back(readable ? found->get<float>()
                                       : std::numeric_limits<float>::quiet_NaN());
    const auto id = token.is_object() ? token.find("id") : token.end();
    if (token.is_object() && id != token.end() && id->is_number_integer() && *id >= 0 &&
        *id < kMostId)
      ids.push_back(id->get<int32_t>());
  }
  if (reply.ids.empty() && ids.size() == content->size()) reply.ids = std::move(ids);
}

// A learner trains on these: a server that counts wrong must not reach it.
void Believe(ModelReply& reply) {
  // Rounding may lift a certain token's a little above 0. No sampler draws a token below the lower
  // bound, and vLLM writes -9999 for a probability of 0.
  reply.has_absurd_log_probs = std::ranges::any_of(
      reply.log_probs, [](float value) { return value > 1e-4F || value < -100; });
  const bool probable =
      !reply.has_absurd_log_probs &&
      std::ranges::none_of(reply.log_probs, [](float value) { return std::isnan(value); });
  if (reply.ids.size() == reply.log_probs.size() && probable) return;
  if (!reply.ids.empty())
    reply.disbelieved = fmt::format("{} token ids with {} log-probabilities{}", reply.ids.size(),
                                    reply.log_probs.size(), probable ? "" : " that cannot be");
  reply.ids.clear();
  reply.log_probs.clear();
}

void WriteChatInput(const ModelRequest& request, Json& body) {
  Json messages = Json::array({{{"role", "system"}, {"content", request.system}},
                               {{"role", "user"}, {"content", request.user}}});
  for (const ToolExchange& exchange : request.calls) AppendChatMessages(exchange, messages);
  body["messages"] = std::move(messages);
  for (const Tool* tool : request.tools)
    body["tools"].push_back({{"type", "function"}, {"function", FunctionDeclaration(*tool)}});
}

void RenameFields(const std::map<std::string, std::string>& names, Json& body) {
  for (const auto& [field, name] : names) {
    if (!body.contains(field)) continue;
    Json value = std::move(body[field]);
    body.erase(field);
    if (!name.empty()) body[name] = std::move(value);
  }
}

std::optional<ToolRequest> CallIn(const Json& message) {
  const Json* calls = Member(message, "tool_calls", Json::value_t::array);
  if (calls == nullptr) return std::nullopt;
  for (const Json& call : *calls) {
    const Json* function = Member(call, "function", Json::value_t::object);
    if (function == nullptr) continue;
    const Json* arguments = Member(*function, "arguments", Json::value_t::object);  // some servers'
    return ToolRequest{TextIn(*function, "name"),
                       arguments ? arguments->dump() : TextIn(*function, "arguments")};
  }
  return std::nullopt;
}

// Mistral puts the reasoning into parts of the content, and other servers into a member.
std::string ReasoningIn(const Json& message) {
  std::string reasoning = ContentIn(message, "reasoning_content");
  if (reasoning.empty()) reasoning = ContentIn(message, "reasoning");
  if (const Json* parts = Member(message, "content", Json::value_t::array))
    for (const Json& part : *parts)
      if (TextIn(part, "type") == "thinking") reasoning += ContentIn(part, "thinking");
  return reasoning;
}

// Servers have many words for a normal end, and an interrupted reply is never judged. Proxies pass
// Anthropic's stop reasons on as finish reasons, so one list serves both APIs.
void ReadStopReason(const std::string& reason, ModelReply& reply) {
  const auto is_one_of = [&](std::initializer_list<std::string_view> words) {
    return std::ranges::count(words, reason) > 0;
  };
  if (is_one_of({"length", "model_length", "max_tokens"})) reply.stop = GenerationStop::kLength;
  if (is_one_of({"refusal", "sensitive"}) || reason.starts_with("content_filter"))
    reply.Interrupt(SetAsideReason::kRefusedReply);
  if (reason == "model_context_window_exceeded") reply.Interrupt(SetAsideReason::kContextOverflow);
  if (is_one_of({"abort", "error", "insufficient_system_resource", "network_error",
                 "schema_enforcement_failed", "server_timeout"}))
    reply.Interrupt(SetAsideReason::kAbortedReply);
}

// Returns the operator's own fields of a request.
Json ExtraFields(const ModelRequest& request) {
  Json extra = request.extra.empty() ? Json() : ParseJson(request.extra);
  return extra.is_object() ? extra : Json::object();
}

// [{"version": "500", "start": 0, "end": 90}]: vLLM's stand in the choice, SGLang's in `metadata`,
// where older releases name the last version only.
void ReadVersions(const Json& json, const Json& choice, ModelReply& reply) {
  // A span that begins where no token is says nothing.
  const auto add = [&](int64_t first, const std::string& name) {
    const bool begins = reply.versions.empty();
    if (begins ? first != 0
               : first <= reply.versions.back().first || first >= std::ssize(reply.ids))
      return false;
    reply.weights = name;
    const auto number = NumberIn(name);
    reply.versions.push_back(
        {static_cast<uint32_t>(first), number ? PolicyVersion{1, *number} : PolicyVersion{}});
    return true;
  };
  const Json* metadata = Member(json, "metadata", Json::value_t::object);
  const Json* spans = Member(choice, "weight_versions", Json::value_t::array);
  if (!spans && metadata) spans = Member(*metadata, "weight_versions", Json::value_t::array);
  if (spans)
    for (const Json& span : *spans)
      if (span.is_object() && add(CountIn(span, "start"), TextIn(span, "version")))
        reply.span_weights.push_back(reply.weights);
  const std::string last = metadata ? TextIn(*metadata, "weight_version") : "";
  if (reply.versions.empty() && !last.empty()) add(0, last);
}

tl::unexpected<Error> NoReply(const std::string& why) { return Fail(ErrorCode::kCorrupt, why); }

Result<ModelReply> ReadMessagesOutput(const Json& message) {
  const Json* blocks = Member(message, "content", Json::value_t::array);
  if (blocks == nullptr) return NoReply("the reply has no `content`");
  ModelReply reply{.text = ContentIn(message, "content"), .served = TextIn(message, "model")};
  for (const Json& block : *blocks) reply.reasoning += TextIn(block, "thinking");
  ReadStopReason(TextIn(message, "stop_reason"), reply);
  ReadUsage(message, ModelApi::kMessages, reply);
  return reply;
}

}  // namespace

const Dialect* FindDialect(std::string_view name) {
  const auto found = std::ranges::find(kDialects, name, &Dialect::name);
  return found == kDialects.end() ? nullptr : &*found;
}

std::string DialectNames() {
  std::string names;
  for (const Dialect& dialect : kDialects)
    names += (names.empty() ? "" : ", ") + std::string(dialect.name);
  return names;
}

std::vector<std::string_view> OptionalFields(const Dialect& dialect) {
  std::vector<std::string_view> fields = {"temperature", "top_p", "stream"};
  if (dialect.api == ModelApi::kResponses)
    fields.insert(fields.end(), {"max_output_tokens", "store", "include"});
  else
    fields.insert(fields.end(), {"max_tokens", "seed"});
  if (dialect.api != ModelApi::kCompletions)
    fields.insert(fields.end(), {"tool_choice", "parallel_tool_calls"});
  for (const std::string_view own : {"top_logprobs", "logprobs", "return_token_ids"})
    if (dialect.wants.find(own) != std::string_view::npos) fields.push_back(own);
  return fields;
}

std::optional<uint64_t> NumberIn(std::string_view name) {
  constexpr std::string_view kDigits = "0123456789";
  const size_t last = name.find_last_of(kDigits);
  if (last == std::string_view::npos) return std::nullopt;
  const size_t before = name.find_last_not_of(kDigits, last);
  const size_t first = before == std::string_view::npos ? 0 : before + 1;
  return ParseWhole<uint64_t>(name.substr(first, last + 1 - first));
}

bool AsksForStream(const ModelRequest& request) {
  if (request.exact_sampling) return request.streams;
  if (const Json extra = ExtraFields(request); extra.contains("stream"))
    return extra["stream"] == true;
  const auto renamed = request.field_names.find("stream");
  return request.streams && (renamed == request.field_names.end() || !renamed->second.empty());
}

std::string WriteRequest(const Dialect& dialect, const ModelRequest& request) {
  const bool streams = AsksForStream(request);
  const bool wants_ids = !streams || request.exact_sampling;
  Json json = ParseJsonOrThrow("{" + std::string(wants_ids ? dialect.wants : "") + "}");
  if (!request.model.empty()) json["model"] = request.model;
  if (!request.agent_fields.empty())
    json.update(ParseJsonOrThrow(request.agent_fields));
  else if (dialect.api == ModelApi::kChat)
    WriteChatInput(request, json);
  else if (dialect.api == ModelApi::kResponses)
    WriteResponsesInput(request, json);
  else
    json["prompt"] = request.system + "\n\n" + request.user + "\n";
  if (!request.tools.empty()) {
    json["tool_choice"] = request.may_call ? "auto" : "none";
    if (request.single_call) json["parallel_tool_calls"] = false;
  }
  if (dialect.api == ModelApi::kResponses) {
    json["store"] = false;
    if (request.max_tokens > 0) json["max_output_tokens"] = request.max_tokens;
  } else {
    if (request.max_tokens > 0) json["max_tokens"] = request.max_tokens;
    if (request.seed && dialect.api != ModelApi::kMessages)
      json["seed"] = *request.seed & 0x7fffffff;  // some servers keep 32 bits
  }
  if (request.temperature) json["temperature"] = *request.temperature;
  if (request.top_p) json["top_p"] = *request.top_p;
  json["stream"] = streams;
  if (!request.exact_sampling) RenameFields(request.field_names, json);
  const Json extra = ExtraFields(request);
  // Newer models of some servers know only the other name.
  if (extra.contains("max_completion_tokens")) json.erase("max_tokens");
  json.update(extra);
  if (!streams || !request.asks_for_usage) {
    json.erase("stream_options");
  } else if (dialect.api == ModelApi::kChat || dialect.api == ModelApi::kCompletions) {
    Json options = ObjectIn(json, "stream_options");
    options["include_usage"] = true;
    json["stream_options"] = std::move(options);
  }
  if (!request.adapter.empty()) json[std::string(dialect.adapter_field)] = request.adapter;
  if (!request.stop_ids.empty()) json["stop_token_ids"] = request.stop_ids;
  if (request.names_weights && dialect.name == "vllm") json["return_weight_versions"] = true;
  if (!request.id.empty()) json["request_id"] = request.id;
  if (!request.cache_salt.empty()) json["cache_salt"] = request.cache_salt;
  if (request.exact_sampling) {
    json.erase("parallel_tool_calls");
    if (streams) {
      json["stream_interval"] = kTokensPerExactChunk;
      json["stream_options"] = {{"include_usage", true}, {"continuous_usage_stats", true}};
    }
    json.update({{"stream", streams},
                 {"temperature", request.temperature.value_or(1)},
                 {"top_p", request.top_p.value_or(1)},
                 {"top_k", -1},
                 {"min_p", 0},
                 {"repetition_penalty", 1},
                 {"presence_penalty", 0},
                 {"frequency_penalty", 0}});
  }
  return JsonLine(json);
}

Result<ModelReply> ReadReply(std::string_view body, ModelApi api) {
  const Result<Json> parsed = ReadJson(body);
  if (!parsed && parsed.error().code == ErrorCode::kCorrupt)
    return NoReply("the reply is not JSON");
  if (!parsed) return NoReply("the reply " + parsed.error().message);
  const Json& json = *parsed;
  if (api == ModelApi::kResponses) return ReadResponsesOutput(json);
  if (api == ModelApi::kMessages) return ReadMessagesOutput(json);
  const Json* choices = Member(json, "choices", Json::value_t::array);
  if (choices == nullptr || choices->empty() || !choices->front().is_object()) {
    const std::string message = RefusalText(body);
    return NoReply("the reply has no `choices`" + (message.empty() ? "" : ": " + message));
  }
  const Json& choice = choices->front();
  ModelReply reply;
  ReadStopReason(TextIn(choice, "finish_reason"), reply);
  if (const Json* message = Member(choice, "message", Json::value_t::object)) {
    reply.text = ContentIn(*message, "content");
    if (const std::string refusal = TextIn(*message, "refusal");
        reply.text.empty() && !refusal.empty()) {
      reply.text = refusal;
      reply.Interrupt(SetAsideReason::kRefusedReply);
    }
    reply.reasoning = ReasoningIn(*message);
    reply.call = CallIn(*message);
    if (reply.call) reply.message = message->dump();
  } else if (Member(choice, "text", Json::value_t::string)) {
    reply.text = TextIn(choice, "text");
  } else if (reply.stop == GenerationStop::kDone) {  // Hidden reasoning may use every token.
    return NoReply("the reply's first choice has neither `message` nor `text`");
  }
  reply.ids = IdsIn(choice, "token_ids");
  if (reply.ids.empty()) reply.ids = IdsIn(choice, "response_token_ids");
  reply.prompt_ids = IdsIn(json, "prompt_token_ids");
  if (reply.prompt_ids.empty()) reply.prompt_ids = IdsIn(choice, "prompt_token_ids");
  ReadLogProbs(choice, reply);
  Believe(reply);
  ReadVersions(json, choice, reply);
  reply.served = TextIn(json, "model");
  for (const std::string& version :
       {TextIn(json, "system_fingerprint"),
        json.contains("metadata") ? TextIn(json["metadata"], "weight_version") : ""})
    if (!version.empty()) reply.served += (reply.served.empty() ? "" : " ") + version;
  ReadUsage(json, api, reply);
  return reply;
}

}  // namespace warpsmith
