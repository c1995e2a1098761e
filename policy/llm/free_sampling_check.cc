#include "policy/llm/free_sampling_check.h"

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "common/runtime/log.h"
#include "common/runtime/pause.h"
#include "common/serving/core/reply_json.h"
#include "common/serving/core/special_tokens.h"
#include "common/serving/http_call.h"

namespace warpsmith {
namespace {

// Each of these opens a tool call in some family of models.
constexpr auto kToolCallOpeners = std::to_array<const char*>(
    {"<tool_call>", "[TOOL_CALLS]", "<|python_tag|>", "<|tool_calls_section_begin|>",
     "<|tool_call_start|>", "<minimax:tool_call>", "<\uFF5Ctool\u2581calls\u2581begin\uFF5C>"});
constexpr int64_t kForcedTokens = 4;
constexpr int kLargestLogitBias = 100;
constexpr Duration kRecheckSampling = std::chrono::seconds(10);

// Returns null if the server rejects the request, which then shows nothing.
Result<Json> AskForCheck(const ServerCall& call, const std::string& path, const std::string& body) {
  const Result<std::string> response = call(path, body);
  if (response) return ParseServerJson(*response);
  if (response.error().code == ErrorCode::kUnavailable) return tl::unexpected(response.error());
  return Json();
}

// Returns the sampled ids. A grammar begins only after the reasoning, so that is turned off.
Result<std::vector<int32_t>> SampleWithBias(const ModelServer& model, const ServerCall& call,
                                            int32_t token, bool has_tools) {
  const Json extra = {{"logit_bias", {{std::to_string(token), kLargestLogitBias}}},
                      {"chat_template_kwargs", {{"enable_thinking", false}}}};
  ModelRequest request{.model = model.model,
                       .system = "You write CUDA kernels.",
                       .user = "Test a kernel.",
                       .max_tokens = kForcedTokens,
                       .temperature = 0,
                       .exact_sampling = true,
                       .extra = JsonLine(extra)};
  if (has_tools) request.tools = {&kTools.front()};
  ASSIGN_OR_RETURN(const Json response, AskForCheck(call, "/v1" + std::string(model.dialect->path),
                                                    WriteRequest(*model.dialect, request)));
  return ReadReply(JsonLine(response)).value_or(ModelReply()).ids;
}

// Returns the first opener that is a single token of the model.
Result<std::optional<int32_t>> FindOpener(const ModelServer& model, const ServerCall& call) {
  for (const char* opener : kToolCallOpeners) {
    const auto lookup = SpecialTokens::TokenizeRequest(*model.dialect, model.model, opener);
    if (!lookup) break;
    ASSIGN_OR_RETURN(const Json tokenized, AskForCheck(call, "/tokenize", *lookup));
    const Json* tokens = Member(tokenized, "tokens", Json::value_t::array);
    if (tokens != nullptr && tokens->size() == 1 && tokens->front().is_number_unsigned())
      return tokens->front().get<int32_t>();
  }
  return std::nullopt;
}

std::string Inconclusive(const char* why) {
  return std::string("it is unknown whether its tool parser constrains decoding, because ") + why +
         "; if it does, the sampler gap grows in runs with tools";
}

}  // namespace

Result<std::string> CheckFreeSampling(const ModelServer& model, const ServerCall& call) {
  ASSIGN_OR_RETURN(const auto token, FindOpener(model, call));
  if (!token) return Inconclusive("no known opener of a tool call is one token of this model");
  const std::vector<int32_t> forced(kForcedTokens, *token);
  ASSIGN_OR_RETURN(const auto with_tools, SampleWithBias(model, call, *token, true));
  if (with_tools == forced) return "";
  if (with_tools.empty()) return Inconclusive("it rejects a request with tools and logit_bias");
  ASSIGN_OR_RETURN(const auto without_tools, SampleWithBias(model, call, *token, false));
  if (without_tools != forced) return Inconclusive("it ignores logit_bias");
  return Fail(
      ErrorCode::kInvalidInput,
      std::string("its tool parser constrains decoding, but training needs free sampling: ") +
          (model.dialect->name == "vllm"
               ? "start vLLM with VLLM_ENFORCE_STRICT_TOOL_CALLING=0"
               : "leave SGLANG_TOOL_STRICT_LEVEL unset, or use vLLM for a model that needs "
                 "SGLang's parser glm47"));
}

void FreeSamplingCheck::Start() {
  const std::lock_guard lock(mutex_);
  if (!thread_.joinable())
    thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
}

std::string FreeSamplingCheck::problem() const {
  const std::lock_guard lock(mutex_);
  return problem_;
}

void FreeSamplingCheck::Run(const std::stop_token& stop) {
  std::vector<Replica> checked;
  for (Duration pause{}; Pause(stop, pause); pause = kRecheckSampling)
    for (const Replica& replica : listed_()) {
      if (std::ranges::count(checked, replica) > 0) continue;
      const auto free = CheckFreeSampling(model_, [&](const auto& path, const auto& body) {
        return CallServer(replica.server, path, body, stop);
      });
      if (!free && free.error().code == ErrorCode::kUnavailable) continue;
      if (free && !free->empty())
        LogWarn("free_sampling_unchecked", {{"url", replica.server.url}, {"why", *free}});
      checked.push_back(replica);
      const std::lock_guard lock(mutex_);
      if (!free) problem_ = free.error().message;
    }
}

}  // namespace warpsmith
