// The dialects of HTTP that model servers speak: one request, one whole reply. Pure.
//
//   openai       POST URL/chat/completions, with what every such server knows
//   responses    POST URL/responses: OpenAI's Responses API (responses_api.h)
//   completions  POST URL/completions: one text, for models without a chat template
//   vllm         openai, with token ids and log-probabilities (return_token_ids, from 0.10.2 on)
//   sglang       the same, with the ids under other names in the reply
//   llama.cpp    the same of llama-server, which puts ids beside log-probabilities
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/model/episodes/tool.h"
#include "common/serving/core/attempts.h"
#include "common/serving/core/token_usage.h"
#include "schema/trajectory.h"

namespace warpsmith {

// Completions have no tools. Only agents use kMessages, which is Anthropic's Messages API.
enum class ModelApi { kChat, kResponses, kCompletions, kMessages };

struct Dialect {
  std::string_view name;
  std::string_view path;  // behind the server's address
  ModelApi api = ModelApi::kChat;
  std::string_view wants = {};    // fields of its own in a request: the inside of a JSON object
  std::string_view weights = {};  // where it names those that it serves; empty: it takes no others
  // The request field that selects a LoRA adapter. It is empty unless the server reports exact ids
  // and loads adapters at run time, as training needs.
  std::string_view adapter_field = {};
  std::string_view adapter_routes = {};  // what precedes /load_lora_adapter and its opposite
};

// Null: there is none of this name.
const Dialect* FindDialect(std::string_view name);
std::string DialectNames();  // "openai, completions, ..."
// Returns the request fields that an operator may omit or rename.
std::vector<std::string_view> OptionalFields(const Dialect& dialect);

// The last number in a name of weights: checkpoint-500, global_step_12/actor. Nothing: there is
// none.
std::optional<uint64_t> NumberIn(std::string_view name);

struct ModelRequest {
  std::string model;  // as the server calls it; empty: left out
  std::string system, user;
  int64_t max_tokens = 0;                    // The value 0 sets no limit.
  std::optional<double> temperature, top_p;  // A field without a value is not sent.
  std::optional<uint64_t> seed;
  // Turns off the sampling defaults, filters and penalties that a server or `extra` would otherwise
  // apply, and ignores `field_names`.
  bool exact_sampling = false;
  std::string adapter;              // empty: none
  bool names_weights = false;       // The reply is to name the server's weights.
  std::string cache_salt;           // Only requests with equal salts share cached prefixes.
  std::vector<const Tool*> tools;   // that it may call
  std::vector<ToolExchange> calls;  // that it made since the prompt, with their answers
  bool may_call = true;             // once more
  // Asks for at most one call per reply. vLLM enforces that by constrained decoding, which changes
  // the log-probabilities, so `exact_sampling` overrides it.
  bool single_call = true;
  // The operator's names for optional fields. An empty name omits the field.
  std::map<std::string, std::string> field_names;
  std::string extra;  // a JSON object whose fields are added, and count more; empty: none
  // An agent's own fields, as a JSON object. They replace `system`, `user`, `tools` and `calls`.
  std::string agent_fields;
  std::vector<int32_t> stop_ids;  // Only the dialects that can be trained take these.
  bool streams = false;           // Such a reply has token ids only with `exact_sampling`.
  std::string id;                 // vLLM can abort the request by this name.
  bool asks_for_usage = true;     // A stream of completions reports its usage only on request.
};

// Returns whether the request asks for a stream, after the operator's `extra` and `field_names`.
[[nodiscard]] bool AsksForStream(const ModelRequest& request);

// The body. Texts that are not UTF-8 are mended.
std::string WriteRequest(const Dialect& dialect, const ModelRequest& request);

// What came back. Ids and log-probabilities are there together, one for each token, or not at all.
struct ModelReply {
  std::string text;  // without its reasoning, where the server keeps that apart
  std::string reasoning;
  std::optional<ToolRequest> call;  // the first, where it made several
  std::string message;              // with a call: the JSON for Generation::message
  GenerationStop stop = GenerationStop::kDone;
  SetAsideReason fault =
      SetAsideReason::kNone;  // It is set if, and only if, `stop` is kInterrupted.
  std::vector<int32_t> prompt_ids, ids;
  std::vector<float> log_probs;
  // Of the weights, where the server names them: {1, the number in their name}; {0, 0}: no number.
  std::vector<VersionSpan> versions;
  // These name the weights of each of `versions`. It is empty if the server names only `weights`.
  std::vector<std::string> span_weights;
  std::string weights;      // the name of those that wrote its end; empty: the server gave none
  std::string served;       // model and version of its weights, as the server names them
  std::string disbelieved;  // what was left out since it cannot be; empty: nothing
  bool has_absurd_log_probs = false;  // One of those was a number, but no sampled token's.
  // As the server counts; 0: it does not say.
  int64_t prompt_tokens = 0, tokens = 0;
  TokenUsage billed;  // It may exceed those two by tokens that are not part of the context.
  std::string body;   // as the server sent it

  void Interrupt(SetAsideReason reason) {
    stop = GenerationStop::kInterrupted;
    fault = reason;
  }
};

// kCorrupt: it is no such reply; the message says why. Servers are not trusted: figures that cannot
// be are left out.
Result<ModelReply> ReadReply(std::string_view body, ModelApi api = ModelApi::kChat);

}  // namespace warpsmith
