#include "policy/llm/core/moved_reply.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/random.h"
#include "common/serving/core/reply_json.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

constexpr std::array kTemplateFields = {"messages", "chat_template", "chat_template_kwargs",
                                        "reasoning_effort"};
// `exact_sampling` overrides all but the last.
constexpr std::array kFieldsOfEachToken = {
    "temperature",       "top_p",  "top_k",     "min_p", "repetition_penalty", "presence_penalty",
    "frequency_penalty", "stream", "ignore_eos"};

}  // namespace

bool CanContinueElsewhere(const ModelRequest& request) {
  if (!request.tools.empty() || !request.agent_fields.empty()) return false;
  const Json extra = request.extra.empty() ? Json::object() : ParseServerJson(request.extra);
  for (const auto& field : extra.items())
    if (std::ranges::count(kTemplateFields, field.key()) == 0 &&
        std::ranges::count(kFieldsOfEachToken, field.key()) == 0)
      return false;
  return true;
}

std::string EngineRequestId(ModelApi api, const std::string& id) {
  return api == ModelApi::kCompletions ? "cmpl-" + id + "-0" : "chatcmpl-" + id;
}

std::vector<int32_t> MovedReply::Context() const {
  std::vector<int32_t> context = reply_.prompt_ids;
  context.insert(context.end(), reply_.ids.begin(), reply_.ids.end());
  return context;
}

bool MovedReply::Append(const ModelReply& part, std::span<const VersionSpan> versions) {
  if (part.ids.empty() || part.prompt_ids.empty() || versions.empty()) return false;
  if (empty()) {
    reply_.prompt_ids = part.prompt_ids;
    reply_.prompt_tokens = part.prompt_tokens;
    began_with_reasoning_ = !part.reasoning.empty();
  } else if (part.prompt_ids != Context()) {
    return false;
  }
  for (const auto& [first, version] : versions)
    if (versions_.empty() || versions_.back().version != version)
      versions_.push_back({first + static_cast<uint32_t>(reply_.ids.size()), version});
  reply_.ids.insert(reply_.ids.end(), part.ids.begin(), part.ids.end());
  reply_.log_probs.insert(reply_.log_probs.end(), part.log_probs.begin(), part.log_probs.end());
  reply_.tokens += part.tokens;
  reply_.served = part.served;
  reply_.stop = part.stop;
  reply_.fault = part.fault;
  return true;
}

std::string MovedReply::ContinuationRequest(const Dialect& dialect,
                                            const ModelRequest& request) const {
  ModelRequest rest = request;
  // The same seed would repeat the random numbers of the reply's first tokens.
  if (rest.seed) rest.seed = MixSeed({*rest.seed, reply_.ids.size()});
  Json body = ParseJsonOrThrow(WriteRequest(dialect, rest));
  for (const char* field : kTemplateFields) body.erase(field);
  body["prompt"] = Context();
  body["logprobs"] = 0;
  // Without this field, a completion has 16 tokens.
  body["max_tokens"] =
      request.max_tokens > 0 ? Json(request.max_tokens - std::ssize(reply_.ids)) : Json();
  return JsonLine(body);
}

std::string MovedReply::DetokenizeRequest() const {
  std::vector<int32_t> ids = reply_.ids;
  if (reply_.stop == GenerationStop::kDone) ids.pop_back();  // A reply's text lacks its stop token.
  return JsonLine(Json{{"tokens", ids}});
}

std::optional<ModelReply> MovedReply::Whole(std::string_view detokenized) const {
  const Json response = ParseServerJson(detokenized);
  if (Member(response, "prompt", Json::value_t::string) == nullptr) return std::nullopt;
  ModelReply whole = reply_;
  whole.text = TextIn(response, "prompt");
  // A chat template may have opened the reasoning, and a kernel inside it is no answer.
  if (began_with_reasoning_ && whole.stop == GenerationStop::kLength &&
      whole.text.find("</think>") == std::string::npos)
    whole.reasoning = std::exchange(whole.text, {});
  return whole;
}

}  // namespace warpsmith
