#include "policy/llm/core/dialect.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cmath>
#include <limits>

#include "common/base/parse.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

constexpr std::array kDialects = {
    Dialect{"openai", "/chat/completions"},
    Dialect{"completions", "/completions", false},
    Dialect{"vllm", "/chat/completions", true, R"("logprobs": true, "return_token_ids": true)",
            "/weight_info", "model", "/v1"},
    Dialect{"sglang", "/chat/completions", true, R"("logprobs": true, "return_token_ids": true)",
            "/model_info", "lora_path"},
    Dialect{"llama.cpp", "/chat/completions", true, R"("logprobs": true, "top_logprobs": 1)"},
};

constexpr int32_t kMostId = 4'000'000;
constexpr size_t kMostRefusal = 400;

// The member, or null where it is not there or of another type.
const Json* Member(const Json& json, const char* name, Json::value_t type) {
  if (!json.is_object()) return nullptr;
  const auto found = json.find(name);
  return found == json.end() || found->type() != type ? nullptr : &*found;
}

std::string TextIn(const Json& json, const char* name) {
  const Json* text = Member(json, name, Json::value_t::string);
  return text ? text->get<std::string>() : "";
}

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
void ReadLogProbs(const Json& choice, ModelReply& reply) {
  const Json* logprobs = Member(choice, "logprobs", Json::value_t::object);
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
  // Rounding may lift a certain token's a little above 0.
  const bool probable = std::ranges::all_of(
      reply.log_probs, [](float value) { return std::isfinite(value) && value <= 1e-4F; });
  if (reply.ids.size() == reply.log_probs.size() && probable) return;
  if (!reply.ids.empty())
    reply.disbelieved = fmt::format("{} token ids with {} log-probabilities{}", reply.ids.size(),
                                    reply.log_probs.size(), probable ? "" : " that cannot be");
  reply.ids.clear();
  reply.log_probs.clear();
}

Json Function(const Tool& tool) {
  Json properties = Json::object(), required = Json::array();
  const auto take = [&](const char* name, Json type) {
    properties[name] = std::move(type);
    required.push_back(name);
  };
  if (tool.takes_candidate)
    take("candidate",
         {{"type", "string"}, {"description", "the complete source, with its launch plan"}});
  if (tool.takes_index)
    take("index", {{"type", "array"},
                   {"items", {{"type", "integer"}}},
                   {"description", "the index of an element in each dimension"}});
  return {
      {"type", "function"},
      {"function",
       {{"name", tool.name},
        {"description", tool.what},
        {"parameters", {{"type", "object"}, {"properties", properties}, {"required", required}}}}}};
}

// Servers take a tool's name of these letters only; a model may have invented any.
std::string PlainName(std::string name) {
  std::ranges::replace_if(
      name, [](unsigned char c) { return c > 127 || (!std::isalnum(c) && c != '-'); }, '_');
  return name.empty() ? "_" : name.substr(0, 64);
}

// A call and its answer, as messages.
void AddCall(const ToolCall& call, Json& messages) {
  const std::string id = "call_" + std::to_string(messages.size());
  // Servers read what a model wrote: a call that was none must not make them refuse all that
  // follows.
  const bool readable = Json::parse(call.arguments, nullptr, false).is_object();
  messages.push_back({{"role", "assistant"},
                      {"content", ""},
                      {"tool_calls",
                       {{{"id", id},
                         {"type", "function"},
                         {"function",
                          {{"name", PlainName(call.name)},
                           {"arguments", readable ? call.arguments : std::string("{}")}}}}}}});
  messages.push_back({{"role", "tool"}, {"tool_call_id", id}, {"content", call.result}});
}

std::optional<ToolRequest> CallIn(const Json& message) {
  const Json* calls = Member(message, "tool_calls", Json::value_t::array);
  if (calls == nullptr || calls->empty()) return std::nullopt;
  const Json* function = Member(calls->front(), "function", Json::value_t::object);
  if (function == nullptr) return std::nullopt;
  const Json* arguments = Member(*function, "arguments", Json::value_t::object);  // some servers'
  return ToolRequest{TextIn(*function, "name"),
                     arguments ? arguments->dump() : TextIn(*function, "arguments")};
}

int64_t CountIn(const Json& usage, const char* name) {
  const auto count = usage.find(name);
  const bool can_be = count != usage.end() && count->is_number_integer() && *count >= 0 &&
                      *count < 100 * int64_t{kMostId};
  return can_be ? count->get<int64_t>() : 0;
}

// [{"version": "500", "start": 0, "end": 90}]: vLLM's stand in the choice, SGLang's in `metadata`,
// where older releases name the last version only.
void ReadVersions(const Json& json, const Json& choice, ModelReply& reply) {
  // A span that begins where no token is says nothing.
  const auto add = [&](int64_t first, const std::string& name) {
    const bool begins = reply.versions.empty();
    if (begins ? first != 0
               : first <= reply.versions.back().first || first >= std::ssize(reply.ids))
      return;
    reply.weights = name;
    const auto number = NumberIn(name);
    reply.versions.push_back(
        {static_cast<uint32_t>(first), number ? PolicyVersion{1, *number} : PolicyVersion{}});
  };
  const Json* metadata = Member(json, "metadata", Json::value_t::object);
  const Json* spans = Member(choice, "weight_versions", Json::value_t::array);
  if (!spans && metadata) spans = Member(*metadata, "weight_versions", Json::value_t::array);
  if (spans)
    for (const Json& span : *spans)
      if (span.is_object()) add(CountIn(span, "start"), TextIn(span, "version"));
  const std::string last = metadata ? TextIn(*metadata, "weight_version") : "";
  if (reply.versions.empty() && !last.empty()) add(0, last);
}

tl::unexpected<Error> NoReply(const std::string& why) { return Fail(ErrorCode::kCorrupt, why); }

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

std::optional<uint64_t> NumberIn(std::string_view name) {
  constexpr std::string_view kDigits = "0123456789";
  const size_t last = name.find_last_of(kDigits);
  if (last == std::string_view::npos) return std::nullopt;
  const size_t before = name.find_last_not_of(kDigits, last);
  const size_t first = before == std::string_view::npos ? 0 : before + 1;
  return ParseWhole<uint64_t>(name.substr(first, last + 1 - first));
}

std::string WriteRequest(const Dialect& dialect, const ModelRequest& request) {
  Json json = Json::parse("{" + std::string(dialect.wants) + "}");
  if (!request.model.empty()) json["model"] = request.model;
  if (dialect.chat) {
    Json& messages = json["messages"];
    messages = Json::array({{{"role", "system"}, {"content", request.system}},
                            {{"role", "user"}, {"content", request.user}}});
    for (const ToolCall& call : request.calls) AddCall(call, messages);
  } else {
    json["prompt"] = request.system + "\n\n" + request.user + "\n";
  }
  for (const Tool* tool : request.tools) json["tools"].push_back(Function(*tool));
  if (!request.tools.empty()) {
    json["tool_choice"] = request.may_call ? "auto" : "none";
    json["parallel_tool_calls"] = false;
  }
  json["max_tokens"] = request.max_tokens;
  json["temperature"] = request.temperature;
  json["top_p"] = request.top_p;
  json["seed"] = request.seed & 0x7fffffff;  // some servers keep 32 bits
  json["stream"] = false;
  if (!request.extra.empty()) {
    const Json extra = Json::parse(request.extra, nullptr, false);
    if (extra.is_object()) {
      // Newer models of some servers know only the other name.
      if (extra.contains("max_completion_tokens")) json.erase("max_tokens");
      json.update(extra);
    }
  }
  if (!request.adapter.empty()) json[std::string(dialect.adapter_field)] = request.adapter;
  if (request.names_weights && dialect.name == "vllm") json["return_weight_versions"] = true;
  if (request.exact_sampling)
    json.update({{"temperature", request.temperature},
                 {"top_p", request.top_p},
                 {"top_k", -1},
                 {"min_p", 0},
                 {"repetition_penalty", 1},
                 {"presence_penalty", 0},
                 {"frequency_penalty", 0}});
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

Result<ModelReply> ReadReply(std::string_view body) {
  const Json json = Json::parse(body, nullptr, false);
  if (json.is_discarded()) return NoReply("the reply is not JSON");
  const Json* choices = Member(json, "choices", Json::value_t::array);
  if (choices == nullptr || choices->empty() || !choices->front().is_object())
    return NoReply("the reply has no `choices`");
  const Json& choice = choices->front();
  ModelReply reply;
  if (const Json* message = Member(choice, "message", Json::value_t::object)) {
    reply.text = TextIn(*message, "content");
    reply.reasoning = TextIn(*message, "reasoning_content");
    if (reply.reasoning.empty()) reply.reasoning = TextIn(*message, "reasoning");
    reply.call = CallIn(*message);
  } else if (Member(choice, "text", Json::value_t::string)) {
    reply.text = TextIn(choice, "text");
  } else {
    return NoReply("the reply's first choice has neither `message` nor `text`");
  }
  const std::string stop = TextIn(choice, "finish_reason");
  // Servers have many words for a normal end, and an interrupted reply is never judged.
  const bool interrupted = stop == "abort" || stop == "error" || stop == "content_filter" ||
                           stop == "insufficient_system_resource";
  reply.stop = stop == "length" ? GenerationStop::kLength
               : interrupted    ? GenerationStop::kInterrupted
                                : GenerationStop::kDone;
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
  if (const Json* usage = Member(json, "usage", Json::value_t::object)) {
    reply.prompt_tokens = CountIn(*usage, "prompt_tokens");
    reply.tokens = CountIn(*usage, "completion_tokens");
  }
  return reply;
}

std::string RefusalText(std::string_view body) {
  const Json json = Json::parse(body, nullptr, false);
  std::string text;
  if (const Json* error = Member(json, "error", Json::value_t::object))
    text = TextIn(*error, "message");
  for (const char* name : {"error", "message", "error_message", "detail"})
    if (text.empty()) text = TextIn(json, name);
  return text.size() <= kMostRefusal ? text : text.substr(0, kMostRefusal) + "...";
}

bool IsUnknownAdapter(std::string_view body) {
  return std::ranges::any_of(
      std::array{"LoRA adapter that has never been loaded", "LoRA adapters are not loaded",
                 "Failed to implicitly load LoRA adapter"},
      [&](const char* words) { return body.find(words) != std::string_view::npos; });
}

}  // namespace warpsmith
