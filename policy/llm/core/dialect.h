// The dialects of HTTP that model servers speak: one request, one whole reply. Pure.
//
//   openai       POST URL/chat/completions, with what every such server knows
//   completions  POST URL/completions: one text, for models without a chat template
//   vllm         openai, with token ids and log-probabilities (return_token_ids, from 0.10.2 on)
//   sglang       the same, with the ids under other names in the reply
//   llama.cpp    the same of llama-server, which puts ids beside log-probabilities
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/model/tool.h"
#include "schema/trajectory.h"

namespace warpsmith {

struct Dialect {
  std::string_view name;
  std::string_view path;          // behind the server's address
  bool chat = true;               // messages, and calls of tools; else one text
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

// The last number in a name of weights: checkpoint-500, global_step_12/actor. Nothing: there is
// none.
std::optional<uint64_t> NumberIn(std::string_view name);

struct ModelRequest {
  std::string model;  // as the server calls it; empty: left out
  std::string system, user;
  int64_t max_tokens = 0;
  double temperature = 1, top_p = 1;
  uint64_t seed = 0;
  // Turns off the sampling filters and penalties that a server or `extra` would otherwise apply.
  bool exact_sampling = false;
  std::string adapter;             // empty: none
  bool names_weights = false;      // The reply is to name the server's weights.
  std::vector<const Tool*> tools;  // that it may call
  std::vector<ToolCall> calls;     // that it made since the prompt, with their answers
  bool may_call = true;            // once more
  std::string extra;  // a JSON object whose fields are added, and count more; empty: none
};

// The body. Texts that are not UTF-8 are mended.
std::string WriteRequest(const Dialect& dialect, const ModelRequest& request);

// What came back. Ids and log-probabilities are there together, one for each token, or not at all.
struct ModelReply {
  std::string text;  // without its reasoning, where the server keeps that apart
  std::string reasoning;
  std::optional<ToolRequest> call;  // the first, where it made several
  GenerationStop stop = GenerationStop::kDone;
  std::vector<int32_t> prompt_ids, ids;
  std::vector<float> log_probs;
  // Of the weights, where the server names them: {1, the number in their name}; {0, 0}: no number.
  std::vector<VersionSpan> versions;
  std::string weights;      // the name of those that wrote its end; empty: the server gave none
  std::string served;       // model and version of its weights, as the server names them
  std::string disbelieved;  // what was left out since it cannot be; empty: nothing
  // As the server counts; 0: it does not say.
  int64_t prompt_tokens = 0, tokens = 0;
};

// kCorrupt: it is no such reply; the message says why. Servers are not trusted: figures that cannot
// be are left out.
Result<ModelReply> ReadReply(std::string_view body);

// What a server says in the body of a refusal; "" where it says nothing readable.
std::string RefusalText(std::string_view body);
// Whether a refusal is one of SGLang's for an adapter that it does not hold. They have status 400.
bool IsUnknownAdapter(std::string_view body);

}  // namespace warpsmith
