#include "tools/warpsmith/cluster/reference_engine.h"

#include "learner/engine/sampler_gap.h"
#include "puller/update_check.h"

namespace warpsmith {
namespace {

// This is the smallest policy.context_tokens, so every model that can be trained has it.
constexpr int kReferenceContextTokens = 1024;

}  // namespace

Result<ReferenceEngine> ReferenceEngine::Start(ModelTraining training, int lora_rank,
                                               const std::filesystem::path& scratch) {
  training.hosts.clear();
  training.base = training.served_base;
  ASSIGN_OR_RETURN(EngineProcess process, EngineProcess::Start(training));
  ReferenceEngine engine(std::move(process));
  ASSIGN_OR_RETURN(const std::string chat_template, ChatTemplateOf(training));
  const auto load = [&](bool full) {
    return engine.Call(
        "/load", {{"base", training.base},
                  {"dtype", training.dtype},
                  {"lora_rank", lora_rank},
                  {"lora_alpha", lora_rank},
                  {"full", full},
                  {"adapt_experts", training.adapt_experts},
                  {"server", training.server},
                  {"sampled", true},
                  {"train_tokens", training.train_tokens.value_or(std::vector<std::string>())},
                  {"chat_template", chat_template},
                  {"critic", false},
                  {"seed", 0},
                  {"context_tokens", kReferenceContextTokens},
                  {"checkpoint", ""},
                  {"weights_only", true},
                  {"disk_folder", scratch.string()},
                  {"checkpoints_kept", 1}});
  };
  Result<nlohmann::json> loaded = load(false);
  if (loaded) {
    RETURN_IF_ERROR(engine.Call("/export", {{"path", (scratch / "adapter").string()}}));
    engine.adapter_ = DescribeAdapter(scratch / "adapter");
  } else if (loaded.error().code == ErrorCode::kInvalidInput) {
    engine.adapter_ = tl::unexpected(loaded.error());
    loaded = load(true);  // Some architectures support only full training.
  }
  if (!loaded) return tl::unexpected(loaded.error());
  engine.max_gap_ = DefaultMaxSamplerGap(*loaded);
  return engine;
}

Result<std::vector<int32_t>> ReferenceEngine::PromptIds(const ModelRequest& request) {
  const nlohmann::json conversation = {
      {"system", request.system}, {"user", request.user}, {"reply", ""}};
  ASSIGN_OR_RETURN(const nlohmann::json reply,
                   Call("/tokenize", {{"conversations", nlohmann::json::array({conversation})}}));
  return reply.value(nlohmann::json::json_pointer("/samples/0/prompt"), std::vector<int32_t>());
}

Result<double> ReferenceEngine::GapOf(std::span<const ModelReply> replies) {
  nlohmann::json samples = nlohmann::json::array();
  std::vector<float> sampled;
  for (const ModelReply& reply : replies) {
    samples.push_back({{"prompt", reply.prompt_ids}, {"reply", reply.ids}});
    sampled.insert(sampled.end(), reply.log_probs.begin(), reply.log_probs.end());
  }
  ASSIGN_OR_RETURN(nlohmann::json computed, Call("/log_probs", {{"samples", samples}}));
  return SamplerGap(computed["log_probs"], sampled);
}

Result<nlohmann::json> ReferenceEngine::Call(const std::string& route, nlohmann::json body) {
  body["step"] = 0;
  ASSIGN_OR_RETURN(
      const std::string text,
      process_.Call(route, body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)));
  nlohmann::json reply = nlohmann::json::parse(text, nullptr, false);
  if (reply.is_object()) return reply;
  return Fail(ErrorCode::kUnavailable, "the training engine's reply is not a JSON object");
}

}  // namespace warpsmith
